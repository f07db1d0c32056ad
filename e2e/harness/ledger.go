package harness

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"clusterctl/components"
	"clusterctl/provision/inventory"
)

// Ledger creates ConfigMaps through every API server, and remembers those that were acknowledged.
type Ledger struct {
	cluster *Cluster
	servers []inventory.Host
	stop    func()

	mu           sync.Mutex
	acknowledged []string
}

const ledgerLabel = "ledger"

// StartLedger returns after each API server has acknowledged a write.
func (c *Cluster) StartLedger(t *testing.T) *Ledger {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	l := &Ledger{cluster: c, servers: c.Inventory(t).ControlPlanes(), stop: func() { cancel(); writers.Wait() }}
	t.Cleanup(l.stop)
	for _, server := range l.servers {
		api, err := l.client(server)
		if err != nil {
			t.Fatal(err)
		}
		Eventually(t, time.Minute, server.Name+" accepts writes", func(ctx context.Context) error { return l.write(ctx, api) })
		writers.Go(func() {
			for range time.Tick(time.Second) {
				if ctx.Err() != nil {
					return
				}
				if l.write(ctx, api) == nil {
					continue
				}
				if renewed, err := l.client(server); err == nil { // The CA may have changed.
					api = renewed
				}
			}
		})
	}
	return l
}

func (l *Ledger) client(server inventory.Host) (kubernetes.Interface, error) {
	config, err := clientcmd.BuildConfigFromFlags(components.URL("https", server.Address.String(), components.APIServerPort), filepath.Join(l.cluster.StateDir(), "admin.kubeconfig"))
	if err != nil {
		return nil, err
	}
	return kubernetes.NewForConfig(config)
}

func (l *Ledger) write(ctx context.Context, api kubernetes.Interface) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	entry := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "ledger-", Labels: map[string]string{ledgerLabel: ""}}}
	created, err := api.CoreV1().ConfigMaps(metav1.NamespaceDefault).Create(ctx, entry, metav1.CreateOptions{})
	if err == nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.acknowledged = append(l.acknowledged, created.Name)
	}
	return err
}

// Recoverable returns the writes that are in a backup or in the database of a reachable member.
func (l *Ledger) Recoverable(t *testing.T, members ...string) sets.Set[string] {
	t.Helper()
	const search = "grep -ahos 'ledger-[a-z0-9]\\{5\\}' %s | sort -u"
	found := Command{Program: "sh", Args: []string{"-c", fmt.Sprintf(search, `"$0"/backups/*.db`), l.cluster.StateDir()}}.Run(t).Stdout
	for _, name := range members {
		more, _ := l.cluster.TryShell(t.Context(), name, fmt.Sprintf(search, "/var/lib/etcd/member/snap/db /var/lib/etcd/backups/*.db")) // The host may be off.
		found += " " + more
	}
	return sets.New(strings.Fields(found)...)
}

// Close stops the writers. It returns the number of acknowledged writes, and those that any API server lacks.
func (l *Ledger) Close(t *testing.T) (acknowledged int, lost sets.Set[string]) {
	t.Helper()
	l.stop()
	missing := sets.New[string]()
	for _, server := range l.servers {
		api, err := l.client(server)
		if err != nil {
			t.Fatal(err)
		}
		stored, err := api.CoreV1().ConfigMaps(metav1.NamespaceDefault).List(t.Context(), metav1.ListOptions{LabelSelector: ledgerLabel})
		if err != nil {
			t.Fatal(err)
		}
		lacks := sets.New(l.acknowledged...)
		for _, entry := range stored.Items {
			lacks.Delete(entry.Name)
		}
		missing = missing.Union(lacks)
	}
	l.cluster.Shell(t, l.servers[0].Name, components.Etcdctl+" del --prefix /registry/configmaps/default/ledger-") // The API would delete them one by one.
	return len(l.acknowledged), missing
}
