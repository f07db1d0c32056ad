package kubeadm

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"clusterctl/components/adoption"
	"clusterctl/e2e/hosttest"
)

// asServices replaces the static pods of a host with processes that have the same arguments.
func asServices(m *Machine) {
	for _, name := range adoption.StaticPods() {
		m.Files[name+"-command"] = []byte("/opt/" + strings.Join(m.pod(name).manifest.Spec.Containers[0].Command, "\x00"))
		delete(m.Files, adoption.Manifest(name))
	}
}

// fakeHost answers read.sh with the current files of a machine.
func fakeHost(m *Machine) *hosttest.Fake {
	var out strings.Builder
	for name, content := range m.Files {
		if name != "configz" {
			fmt.Fprintf(&out, "%s\t%s\n", name, base64.StdEncoding.EncodeToString(content))
		}
	}
	h := hosttest.NewFake(m.Node.Name)
	h.Handle(hosttest.Print(out.String()), "sh")
	return h
}

func TestAdoptionComparesRestartingComponentsWhenTheyRun(t *testing.T) {
	withContainerd := hostFile("", "containerd-command", "/usr/bin/containerd\x00")
	r := translate(t, withContainerd)
	for _, item := range []string{"etcd-command", "kube-apiserver-command", "kube-controller-manager-command", "kube-scheduler-command", "containerd-command", "kubelet"} {
		for moment, command := range map[string]string{"stopped": "", "starting": "/sbin/init\x00--system\x00"} {
			t.Run(item+" "+moment, func(t *testing.T) {
				converted := edited(withContainerd, onHosts("cp", asServices))
				m := converted.Machines[0]
				restarted := fakeHost(m)
				m.Files[item] = []byte(command)

				want := "not running: " + strings.TrimSuffix(item, "-command")
				if err := r.CheckRunning(t.Context(), converted, fakeHost(m)); err == nil || err.Error() != want {
					t.Errorf("got %v, want %q", err, want)
				}
				if err := r.CheckRunning(t.Context(), converted, restarted); err != nil {
					t.Fatal(err)
				}
				if found := must(r.Unplanned(nodesOf(r, r.spec), converted)); len(found) > 0 {
					t.Errorf("the restart is reported as a change: %v", found)
				}
			})
		}
	}
}
