package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"clusterctl/e2e/image"
	"clusterctl/e2e/kubeadm"
	"clusterctl/e2e/postgres"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// postgresSettings is the spec of docs/guides/rollouts.md, "Run databases".
const postgresSettings = `
  addons:
    storage: local-path
    manifests:
      - {name: cloudnative-pg, path: cnpg.yaml}
      - {name: db, path: postgres.yaml, after: [cloudnative-pg]}
  upgradePolicy:
    checks:
      - name: postgres
        objects: {apiVersion: postgresql.cnpg.io/v1, kind: Cluster, namespace: default}
        expression: object.status.readyInstances == object.spec.instances
`

// database is the PostgreSQL tenant on one cluster.
type database struct {
	postgres.Tenant
	kubectl func(ctx context.Context, args ...string) (string, error)
	client  *postgres.Client
}

// measurePostgres takes three control-plane hosts and three workers through each operation, while a client commits rows.
func measurePostgres(ctx context.Context, b *bench) (out []row, err error) {
	path, err := b.copySpec("local-ha", "postgres")
	if err != nil {
		return nil, err
	}
	d := &database{kubectl: func(ctx context.Context, args ...string) (string, error) { return b.kubectl(ctx, path, args...) }}
	if d.Tenant, err = postgres.Build(ctx, b.cache, "docs/postgres.yaml"); err != nil {
		return nil, err
	}
	run := func(args ...string) error {
		_, err := b.clusterctl(ctx, append(args, "--yes")...)
		return err
	}
	inv := func() (inventory.Inventory, error) {
		inv, _, err := state.Open(path, "bench-postgres").Inventory()
		return inv, err
	}
	importImages := func(names ...string) error {
		inv, err := inv()
		pool := host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)
		defer func() { _ = pool.Close() }()
		return errors.Join(err, d.importImages(ctx, pool, names))
	}
	defer b.down(ctx, path, &err)
	defer d.explain(ctx, &err)
	err = inOrder(
		func() error {
			return errors.Join(edit(path, kubernetesVersion, formerVersion), edit(path, "replicas: 2", "replicas: 3"))
		},
		func() error { return run("up", path) },
		func() error {
			return importImages("bench-postgres-default-1", "bench-postgres-default-2", "bench-postgres-default-3")
		},
		func() error {
			return errors.Join(addText(path, postgresSettings), os.WriteFile(filepath.Join(filepath.Dir(path), "cnpg.yaml"), d.Operator, 0o644),
				os.WriteFile(filepath.Join(filepath.Dir(path), "postgres.yaml"), d.Database, 0o644))
		},
		func() error { return run("up", path) },
		func() error {
			inv, err := inv()
			return errors.Join(err, d.connect(ctx, inv))
		},
	)
	if err != nil {
		return nil, err
	}
	defer func() { _ = d.client.Close() }()
	var primary, node string
	rotate := []string{"certs", "rotate", path, "--ca", "cluster"}
	for _, operation := range []struct {
		name     string
		replaced int // pods of the database, at least
		steps    []func() error
	}{
		{"minor upgrade", 3, []func() error{
			func() error { return edit(path, formerVersion, kubernetesVersion) },
			func() error { return run("up", path) },
		}},
		{"rolling reboot", 3, []func() error{func() error { return run("reboot", path) }}},
		{"host setting with a reboot", 3, []func() error{
			func() error {
				return edit(path, "      replicas: 3\n      #", "      replicas: 3\n      host: {files: [{path: /etc/modprobe.d/bench.conf, content: blacklist floppy, reboot: true}]}\n      #")
			},
			func() error { return run("up", path) },
		}},
		{"CA rotation with pod restarts", 3, []func() error{
			func() error { return run(rotate...) },
			func() error { return run(append(slices.Clone(rotate), "--restart-pods")...) },
		}},
		{"replacement of the primary's host", 1, []func() error{
			func() error {
				out, err := d.kubectl(ctx, "get", "pods", "--selector=cnpg.io/instanceRole=primary", "--output=jsonpath={.items[0].metadata.name} {.items[0].spec.nodeName}")
				primary, node, _ = strings.Cut(out, " ")
				return err
			},
			func() error { // The operator creates a new instance only when the claim of the lost volume is gone.
				_, err := d.kubectl(ctx, "delete", "pvc", primary, "--wait=false")
				return err
			},
			func() error { // replace waits for the new instance, whose images no registry serves.
				var group errgroup.Group
				if err := b.shell(ctx, path, node, "touch /var/old-host"); err != nil { // A replaced local host keeps its Node and its IDs.
					return err
				}
				group.Go(func() error { return run("replace", path, node, "--force") })
				group.Go(func() error {
					return await(ctx, "the new host has the images", func(ctx context.Context) error {
						if err := b.shell(ctx, path, node, "test ! -e /var/old-host && crictl version"); err != nil {
							return fmt.Errorf("the new host has no runtime: %w", err)
						}
						return importImages(node)
					})
				})
				return group.Wait()
			},
		}},
	} {
		more, err := d.measure(ctx, operation.name, operation.replaced, operation.steps...)
		if out = append(out, more...); err != nil {
			return out, err
		}
	}
	return out, nil
}

// measurePostgresAdoption adopts a kubeadm cluster of three control-plane hosts and three workers that runs the database.
func measurePostgresAdoption(ctx context.Context, b *bench) (out []row, err error) {
	dir := filepath.Join(b.work, "postgres-adoption")
	k, err := kubeadm.New(ctx, kubeadm.Options{Name: "bench-adoption", Dir: dir, Cache: b.cache, Version: formerVersion, ControlPlanes: 3, Workers: 3})
	if err != nil {
		return nil, err
	}
	d := &database{kubectl: k.Kubectl}
	if d.Tenant, err = postgres.Build(ctx, b.cache, "docs/postgres.yaml"); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, k.Destroy(context.WithoutCancel(ctx))) }()
	defer d.explain(ctx, &err)
	if err := k.Create(ctx); err != nil {
		return nil, err
	}
	var workers []string
	volumes := "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: local-path}, provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}\n"
	for _, h := range k.Inventory.Workers() {
		workers = append(workers, h.Name)
		volumes += fmt.Sprintf(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: %[1]s}, spec: {storageClassName: local-path, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  local: {path: /srv}, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [%[1]s]}]}]}}}}
`, h.Name)
	}
	operator, path := filepath.Join(dir, "cnpg.yaml"), filepath.Join(dir, "adopted.yaml")
	step := func(args ...string) func() error {
		return func() error {
			_, err := b.clusterctl(ctx, args...)
			return err
		}
	}
	err = inOrder(
		func() error { return d.importImages(ctx, k.Hosts, workers) },
		func() error { return os.WriteFile(operator, append(d.Operator, "\n---\n"+volumes...), 0o644) },
		func() error {
			_, err := k.Kubectl(ctx, "apply", "--server-side", "--validate=false", "--filename", operator)
			return err
		},
		func() error {
			return await(ctx, "the operator admits the database", func(ctx context.Context) error { return k.Apply(ctx, d.Database) })
		},
		func() error { return d.connect(ctx, k.Inventory) },
	)
	if err != nil {
		return nil, err
	}
	defer func() { _ = d.client.Close() }()
	return d.measure(ctx, "adoption from kubeadm", 0,
		step("spec", "import", path, "--host", "root@"+k.Inventory.ControlPlanes()[0].Address.String(), "--key", k.KeyPath, "--known-hosts", k.KnownHostsPath),
		step("adopt", path, "--yes"), step("adopt", path, "--yes", "--finalize"))
}

func inOrder(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func await(ctx context.Context, what string, check func(context.Context) error) error {
	return health.Wait(ctx, []health.Condition{{Name: what, Timeout: 5 * time.Minute, Every: 2 * time.Second, Check: check}}, "bench", event.Discard)
}

// kubectl returns the output of kubectl for a cluster.
func (b *bench) kubectl(ctx context.Context, path string, args ...string) (string, error) {
	return b.output(ctx, append([]string{"kubectl", path, "--"}, args...)...)
}

// output returns the standard output of the CLI.
func (b *bench) output(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, b.program, args...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("clusterctl %s: %w\n%s", strings.Join(args, " "), err, exit.Stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func (d *database) importImages(ctx context.Context, hosts *host.Pool, names []string) error {
	return fanout.Each(ctx, len(names), names, func(_ int, name string) error {
		h, err := hosts.Get(name)
		if err != nil {
			return err
		}
		return image.Import(ctx, h, d.Images)
	})
}

// shell runs a script on a host of a cluster.
func (b *bench) shell(ctx context.Context, path, name, script string) error {
	return exec.CommandContext(ctx, b.program, "ssh", path, name, "--", script).Run()
}

// readyPods waits until all three instances are ready, and returns the IDs of their containers.
func (d *database) readyPods(ctx context.Context) (ids []string, err error) {
	err = await(ctx, "three instances are ready", func(ctx context.Context) error {
		out, err := d.kubectl(ctx, "get", "pods", "--selector=cnpg.io/podRole=instance", "--output=jsonpath={.items[*].status.containerStatuses[?(@.ready==true)].containerID}")
		if ids = strings.Fields(out); err == nil && len(ids) != 3 {
			err = fmt.Errorf("%d are ready", len(ids))
		}
		return err
	})
	return ids, err
}

func (d *database) connect(ctx context.Context, inv inventory.Inventory) error {
	if _, err := d.readyPods(ctx); err != nil {
		return err
	}
	encoded, err := d.kubectl(ctx, "get", "secret", "db-app", "--output=jsonpath={.data.password}")
	password, malformed := base64.StdEncoding.DecodeString(encoded)
	if err := errors.Join(err, malformed); err != nil {
		return err
	}
	var nodes []netip.Addr
	for _, h := range inv.Workers() {
		nodes = append(nodes, h.Address)
	}
	return await(ctx, "the client connects", func(ctx context.Context) (err error) {
		d.client, err = postgres.Connect(ctx, nodes, string(password))
		return err
	})
}

// measure runs the steps of one operation. The client writes until all instances are ready again.
func (d *database) measure(ctx context.Context, name string, replaced int, steps ...func() error) ([]row, error) {
	before, err := d.readyPods(ctx)
	if err != nil {
		return nil, err
	}
	stop, began := d.client.Start(ctx), time.Now()
	defer stop()
	if err := inOrder(steps...); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	took := time.Since(began)
	after, err := d.readyPods(ctx)
	lost := 0
	if err == nil {
		err = await(ctx, "the rows are readable", func(ctx context.Context) (err error) {
			lost, err = d.client.Lost(ctx)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("after the %s: %w", name, err)
	}
	seen := d.client.EndPeriod()
	fmt.Fprintf(os.Stderr, "  %s in %v: %v, %d lost\n", name, took.Round(time.Second), seen, lost)
	if restarted := len(slices.DeleteFunc(after, func(id string) bool { return slices.Contains(before, id) })); restarted < replaced || replaced == 0 && restarted > 0 {
		return nil, fmt.Errorf("the %s restarted %d instances, want %d", name, restarted, replaced)
	}
	rows := row{name + ": acknowledged rows lost", fmt.Sprintf("%d of %d", lost, seen.Acknowledged), "0", "ok"}
	if lost > 0 {
		rows.verdict = "MISSED"
	}
	return []row{figure(name+" with PostgreSQL", took.Seconds(), "s", 0), rows, figure(name+": longest gap between commits", seen.LongestGap.Seconds(), "s", 0)}, nil
}

// explain prints the state of the database if the benchmark has failed.
func (d *database) explain(ctx context.Context, failure *error) {
	if *failure == nil {
		return
	}
	for _, args := range []string{
		"get nodes,pods,pvc,pdb --all-namespaces --output=wide", "get clusters.postgresql.cnpg.io", "get events --field-selector=type=Warning",
		"logs --namespace=cnpg-system deployment/cnpg-controller-manager --tail=25", "logs --selector=cnpg.io/cluster --all-containers --prefix --tail=15",
	} {
		out, err := d.kubectl(ctx, strings.Fields(args)...)
		fmt.Fprintf(os.Stderr, "kubectl %s: %v\n%s\n", args, err, out)
	}
}
