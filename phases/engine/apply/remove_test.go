package apply

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// walHead is the head of a log file of etcd, of a cluster whose id is cdf818194e3a8c32, as printf takes it.
const walHead = `\004\000\000\000\000\000\000\204\010\004\020\000\000\000\000\000` +
	`\040\000\000\000\000\000\000\000\010\001\020\273\201\307\374\005` +
	`\032\026\010\315\322\221\213\322\270\201\317\216\001\020\262\230` +
	`\352\361\224\203\206\374\315\001\016\000\000\000\000\000\000\202`

// claimOf is a new cluster.
func claimOf(t *testing.T, uid, etcd string) resource.Claim {
	t.Helper()
	s, err := pki.New(pki.Options{Cluster: "dev"}, time.Now(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return resource.Claim{Name: "dev", UID: uid, CA: string(s.Trusted(pki.ClusterCA)), EtcdClusterID: etcd}
}

// join puts on the machine what a control plane of a cluster has, and starts one of its programs.
func (m machine) join(t *testing.T, c resource.Claim) {
	t.Helper()
	m.sh(t, `cd /
mkdir -p /opt/clusterctl/kubernetes/v1 /etc/kubernetes/pki /var/lib/clusterctl/units /var/lib/kubelet/pods/1 /var/log/pods/x /var/lib/etcd/member/wal /var/lib/etcd/backups
echo x >/var/lib/etcd/backups/etcd-20261201T100000Z.db
cp /bin/sleep /opt/clusterctl/kubernetes/v1/kubelet
ln -s /opt/clusterctl/kubernetes/v1/kubelet /usr/local/bin/kubelet
printf '[Service]\nExecStart=/opt/clusterctl/kubernetes/v1/kubelet 1000\n' >/etc/systemd/system/kubelet.service
printf '`+walHead+`' >/var/lib/etcd/member/wal/0.wal
printf '/etc/systemd/system/kubelet.service\n/etc/kubernetes/pki/ca.crt\n/etc/kubernetes/of-an-earlier-spec\n' >/var/lib/clusterctl/installed
echo x >/etc/kubernetes/kubelet.conf; echo x >/etc/kubernetes/of-an-earlier-spec; echo x >/etc/kubernetes/pki/.x.clusterctl-12.3
printf '%s' '`+c.CA+`' >/etc/kubernetes/pki/ca.crt
printf '{\n  "cluster": "dev",\n  "uid": "%s"\n}\n' '`+c.UID+`' >`+components.IdentityPath+`
/opt/clusterctl/kubernetes/v1/kubelet 1000 >/dev/null 2>&1 </dev/null &`)
}

// content is all that can be removed from the machine.
func (m machine) content(t *testing.T) string {
	t.Helper()
	return m.sh(t, `find /etc /opt /usr/local /var/lib /var/log -type f -o -type l | sort | while read -r f; do echo "$f $(cksum <"$f")"; done
ls -l /proc/[0-9]*/exe 2>/dev/null | sed -n 's/.* -> //p' | grep /opt/ || true`)
}

func vacant(c resource.Claim) resource.Vacant {
	return resource.Vacant{Host: "w-1", Cluster: c, Purge: true, Owned: []resource.Resource{
		resource.Unit{Host: "w-1", Name: "kubelet.service"}, resource.File{Host: "w-1", Path: "/etc/kubernetes/kubelet.conf"},
		resource.File{Host: "w-1", Path: components.ClusterCAPath},
	}}
}

// TestWhatIsOnAHostTellsWhoseItIs: no single file decides. A host of the cluster is emptied; one of another
// cluster, or one that nothing tells of, stays as it is.
func TestWhatIsOnAHostTellsWhoseItIs(t *testing.T) {
	ours, other := claimOf(t, "uid-1", "cdf818194e3a8c32"), claimOf(t, "uid-2", "cdf818194e3a8c32")
	rotated, away := ours, ours
	rotated.CA += claimOf(t, "", "").CA
	away.EtcdClusterID = "abc"
	for _, c := range []struct {
		name   string
		has    resource.Claim // whose host it is
		asks   resource.Claim // who asks
		damage string
		owner  observe.Owner
	}{
		{"whole", ours, ours, "true", observe.Ours},
		{"identity lost", ours, ours, "rm " + components.IdentityPath, observe.Ours},
		{"identity empty", ours, ours, ": >" + components.IdentityPath, observe.Ours},
		{"identity cut off", ours, ours, `printf '{\n  "cluster": "dev",\n  "uid": "ui' >` + components.IdentityPath, observe.Ours},
		{"record lost", ours, ours, "rm " + resource.RecordPath + " /etc/kubernetes/of-an-earlier-spec", observe.Ours},
		{"all of the state lost", ours, ours, "rm -r /var/lib/clusterctl /etc/kubernetes/of-an-earlier-spec", observe.Ours},
		{"etcd's data is left", ours, ours, "rm -r /var/lib/clusterctl /etc/kubernetes", observe.Ours},
		{"off while the authority was rotated, identity lost", ours, rotated, "rm " + components.IdentityPath, observe.Ours},
		{"another cluster's", other, ours, "true", observe.Other},
		{"another cluster's, identity lost", other, ours, "rm " + components.IdentityPath, observe.Other},
		{"another cluster's, etcd's data is left", other, away, "rm -r /var/lib/clusterctl /etc/kubernetes", observe.Other},
		{"programs alone", ours, ours, "rm -r /var/lib/clusterctl /etc/kubernetes /var/lib/etcd", observe.Unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			m.join(t, c.has)
			m.sh(t, c.damage)
			before := m.content(t)
			e, err := observe.Whose(t.Context(), m)
			if err != nil || e.Owner(c.asks) != c.owner {
				t.Fatalf("%s, error %v, want %s; evidence %+v", e.Owner(c.asks), err, c.owner, e)
			}
			_, err = Remove(t.Context(), m, vacant(c.asks))
			if c.owner == observe.Ours {
				if left := m.content(t); err != nil || strings.Contains(left, "clusterctl") || strings.Contains(left, "/etc/kubernetes") {
					t.Errorf("error %v, left\n%s", err, left)
				}
				return
			}
			if left := m.content(t); err == nil || left != before {
				t.Errorf("error %v, there was\n%s\nand is\n%s", err, before, left)
			}
			if errors.Is(err, ErrOther) != (c.owner == observe.Other) {
				t.Errorf("error %v", err)
			}
		})
	}
}

// TestAnotherHostOfTheClusterIsEmptiedOnlyWithAllOfThem: it has the address of one that left.
func TestAnotherHostOfTheClusterIsEmptiedOnlyWithAllOfThem(t *testing.T) {
	ours := claimOf(t, "uid-1", "cdf818194e3a8c32")
	m := newMachine(t)
	m.join(t, ours)
	m.sh(t, `echo '{"uid": "uid-1", "host": "w-2"}' >`+components.IdentityPath)
	before, v := m.content(t), vacant(ours)
	if _, err := Remove(t.Context(), m, v); !errors.Is(err, ErrOther) || m.content(t) != before ||
		!strings.HasSuffix(err.Error(), "belongs to host w-2; check the addresses of both hosts in the spec") {
		t.Errorf("error %v, there was\n%s\nand is\n%s", err, before, m.content(t))
	}
	v.Any = true
	if _, err := Remove(t.Context(), m, v); err != nil || strings.Contains(m.content(t), "clusterctl") {
		t.Errorf("error %v, left\n%s", err, m.content(t))
	}
}

// TestAHostThatNothingTellsOfIsClaimedByTheCommandInTheMessage.
func TestAHostThatNothingTellsOfIsClaimedByTheCommandInTheMessage(t *testing.T) {
	ours := claimOf(t, "uid-1", "cdf818194e3a8c32")
	m := newMachine(t)
	m.join(t, ours)
	m.sh(t, "rm -r /var/lib/clusterctl /etc/kubernetes /var/lib/etcd")
	_, err := Remove(t.Context(), m, vacant(ours))
	if err == nil || !strings.Contains(err.Error(), "unit kubelet.service") {
		t.Fatalf("error %v", err)
	}
	m.sh(t, remedy.Explain(err)[0].Steps[0].Command.String())
	if _, err := Remove(t.Context(), m, vacant(ours)); err != nil {
		t.Error(err)
	}
}

// TestFilesOfOthersStayAndAreNamed also where they stand beside the cluster's.
func TestFilesOfOthersStayAndAreNamed(t *testing.T) {
	ours := claimOf(t, "uid-1", "")
	m := newMachine(t)
	m.join(t, ours)
	theirs := []string{"/etc/kubernetes/manifests/vip.yaml", "/etc/kubernetes/pki/oidc.crt", "/etc/cni/net.d/87-podman.conflist"}
	for _, path := range theirs {
		m.sh(t, "mkdir -p $(dirname "+path+") && echo x >"+path)
	}
	foreign, err := Remove(t.Context(), m, vacant(ours))
	slices.Sort(foreign)
	slices.Sort(theirs)
	if err != nil || !slices.Equal(foreign, theirs) {
		t.Errorf("foreign %q, error %v, want %q", foreign, err, theirs)
	}
	for _, path := range theirs {
		m.sh(t, "test -s "+path)
	}
}

// TestForeignFilesThatTheClusterReplacedReturn: a kubectl that somebody installed, a link, also when they are there again
// only after a second run, and the address lists of other pod networks.
func TestForeignFilesThatTheClusterReplacedReturn(t *testing.T) {
	ours := claimOf(t, "uid-1", "")
	m := newMachine(t)
	m.sh(t, `mkdir -p /etc/containerd /var/lib/cni/networks/podman
echo theirs >/usr/local/bin/kubectl; chmod 750 /usr/local/bin/kubectl
ln -s /somewhere /usr/local/bin/crictl; echo theirs >/etc/containerd/config.toml; echo x >/var/lib/cni/networks/podman/10.88.0.2`)
	look := func() string {
		return m.sh(t, `find /etc/containerd /usr/local/bin /var/lib/cni -printf '%p %m %l\n' | sort; cat /usr/local/bin/kubectl /etc/containerd/config.toml`)
	}
	before := look()
	record := func(paths ...string) {
		t.Helper()
		r := resource.Record{Host: "w-1", Paths: paths}
		if err := Host(t.Context(), m, []plan.Step{{Verb: plan.Create, Key: r.Key(), Want: r}}, func(plan.Step) {}); err != nil {
			t.Fatal(err)
		}
	}
	record("/usr/local/bin/kubectl", "/usr/local/bin/crictl")
	m.sh(t, "mv /usr/local/bin/kubectl /run/k; ln -sfT /opt/clusterctl/kubectl /usr/local/bin/kubectl; ln -sfT /opt/clusterctl/crictl /usr/local/bin/crictl")
	record("/usr/local/bin/kubectl", "/usr/local/bin/crictl", "/etc/containerd/config.toml") // of a later spec
	m.sh(t, "echo ours >/etc/containerd/config.toml; mkdir -p /var/lib/cni/networks/cbr0 /var/lib/cni/flannel; echo x >/var/lib/cni/networks/cbr0/10.244.0.2")
	m.sh(t, "cp /var/lib/clusterctl/installed /run/installed")
	m.join(t, ours)
	m.sh(t, "cat /run/installed >>/var/lib/clusterctl/installed; rm /usr/local/bin/kubelet")
	if _, err := Remove(t.Context(), m, vacant(ours)); err != nil {
		t.Fatal(err)
	}
	if after := look(); after != before {
		t.Errorf("there was\n%s\nand is\n%s", before, after)
	}
	m.sh(t, "test ! -e /var/lib/clusterctl")
}

// TestLogsOfPodsStayWhereNoKubeletRan.
func TestLogsOfPodsStayWhereNoKubeletRan(t *testing.T) {
	ours := claimOf(t, "uid-1", "")
	m := newMachine(t)
	m.join(t, ours)
	m.sh(t, "rm -r /var/lib/kubelet")
	if _, err := Remove(t.Context(), m, vacant(ours)); err != nil {
		t.Fatal(err)
	}
	m.sh(t, "test -d /var/log/pods/x")
}

// TestWhatCannotBeRemovedIsNamedAndTheHostStaysTheClusters: a mount that is busy, a file that cannot be changed.
func TestWhatCannotBeRemovedIsNamedAndTheHostStaysTheClusters(t *testing.T) {
	ours := claimOf(t, "uid-1", "")
	m := newMachine(t)
	m.join(t, ours)
	m.sh(t, "mkdir /opt/clusterctl/kept && mount -t tmpfs tmpfs /opt/clusterctl/kept && rm "+components.IdentityPath)
	_, err := Remove(t.Context(), m, vacant(ours))
	if err == nil || !strings.Contains(err.Error(), "remaining items:\n  /opt/clusterctl/kept; remove them manually and run the same command again") {
		t.Errorf("error %v", err)
	}
	if e, err := observe.Whose(t.Context(), m); err != nil || e.Owner(ours) != observe.Ours {
		t.Errorf("%+v, error %v: the next run takes the host for clean", e, err)
	}
	m.sh(t, "umount /opt/clusterctl/kept")
	if _, err := Remove(t.Context(), m, vacant(ours)); err != nil {
		t.Error(err)
	}
}

// TestARemovalThatIsCutOffIsContinued: after each line that deletes files, whatever told whose the host is.
func TestARemovalThatIsCutOffIsContinued(t *testing.T) {
	ours := claimOf(t, "uid-1", "cdf818194e3a8c32")
	lines := strings.SplitAfter(removeScript, "\n")
	for i, line := range lines {
		begun := strings.Join(lines[:i+1], "")
		if !slices.ContainsFunc([]string{"rm", "discard ", "[ -z", "done"}, func(w string) bool { return strings.HasPrefix(line, w) }) ||
			exec.Command("sh", "-n", "-c", begun).Run() != nil {
			continue
		}
		t.Run(fmt.Sprint("line ", i+1), func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			m.join(t, ours)
			m.sh(t, "rm "+components.IdentityPath)
			cut := host.Cmd{Args: []string{"sh", "-c", removeFunctions + begun + "\nexit 0", "remove", `{"uid": "uid-1"}`, "purge"}, Stdin: owned(vacant(ours))}
			if _, err := m.Run(t.Context(), cut); err != nil {
				t.Fatal(err)
			}
			_, err := Remove(t.Context(), m, vacant(ours))
			if left := m.content(t); err != nil || strings.Contains(left, "clusterctl") || strings.Contains(left, "/etc/kubernetes") {
				t.Errorf("after %serror %v, left\n%s", line, err, left)
			}
		})
	}
}
