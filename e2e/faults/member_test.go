package faults

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sandbox"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/cluster"
)

const (
	memberData  = components.EtcdMemberDir + "/wal/0.wal"
	damagedData = components.EtcdMemberDir + "/wal/7.wal"
)

// memberReplacement replaces the third etcd member, whose data is damaged.
func memberReplacement(t *testing.T) scenario {
	up := command{desired: desiredState(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 0, ""), phasetest.NewSecrets(t)), runbook: upPhases("etcd")}
	replace := up
	replace.request.Replace.Host = "cp-3"
	s := scenario{host: "cp-3", interrupted: replace, next: replace}.after(t, up)
	s.files[damagedData] = sandbox.Text("damaged")
	s.setUp = func(h *target) {
		for i, m := range up.desired.Inventory.Members() {
			h.etcd.Members = append(h.etcd.Members, etcdapi.Entry{
				ID: uint64(i + 1), Name: m.Name, PeerURL: cluster.PeerURL(m), Voter: true, Started: true, Alive: m.Name != h.name, Leader: i == 0,
			})
		}
		simulateMember(h, h.etcd.Members[2].PeerURL)
	}
	return s
}

// simulateMember lets etcd start only as a new member without data, or with the data of its current member ID.
func simulateMember(h *target, peerURL string) {
	var owner uint64 // of the data
	h.etcd.Absent = map[string]bool{peerURL: true}
	h.OnStart = func(unit string) bool {
		h.etcd.Mutex.Lock()
		defer h.etcd.Mutex.Unlock()
		i := slices.IndexFunc(h.etcd.Members, func(m etcdapi.Entry) bool { return m.PeerURL == peerURL })
		if unit != "etcd.service" || i < 0 {
			return unit != "etcd.service"
		}
		m := &h.etcd.Members[i]
		joins := h.Read(etcd.PermitPath) != "" && strings.Contains(h.Read(components.KubernetesDir+"/etcd-start.env"), "STATE=existing")
		if h.Read(memberData)+h.Read(damagedData) == "" && !m.Started && joins {
			h.Write(memberData, "replicated")
			owner, m.Name, m.Started = m.ID, h.name, true
		}
		m.Alive = owner == m.ID && h.Read(memberData) != ""
		return m.Alive
	}
	h.t.Cleanup(func() {
		if voters := h.etcd.Members.Voters(); len(voters) != 3 || voters.Alive() != 3 {
			h.t.Errorf("members %+v after %q, want three healthy voters", h.etcd.Members, h.etcd.Log)
		}
	})
}
