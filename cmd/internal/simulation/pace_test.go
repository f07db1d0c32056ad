package simulation

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/e2e/history"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/world"
	"clusterctl/provision/event"
)

// The time that the parts of a worker's disruption take in the world.
const (
	restartTime = 15 * time.Second
	drainTime   = 75 * time.Second
	bootingTime = 120 * time.Second
	checkTime   = 5 * time.Second
	daemonTime  = 30 * time.Second

	shortestDrain = 10 * time.Second
	longestDrain  = 170 * time.Second
)

const (
	earlierPatch = "v1.36.7"
	slowCheck    = `upgradePolicy: {checks: [{name: slow, objects: {apiVersion: v1, kind: ConfigMap, namespace: checked}, expression: "true"}]},`
)

// paceCase is a rollout with the defaults of the spec and the CLI.
type paceCase struct {
	from, command string
	pools         int
	policy        string
	stateful      int // the percentage of the workers that have a replica of one StatefulSet
	budget        int // the percentage of its replicas that may be down; 0 is no budget
	daemon        bool
	uneven        bool // the drains take between 10 and 170 s
}

var (
	minorUpgrade = "upgrade --to " + versions[1]
	patchUpgrade = "upgrade --to " + versions[0]
	caRotation   = "certs rotate --ca cluster; certs rotate --ca cluster --restart-pods; certs rotate --ca cluster --drop-previous"
)

var paceCases = map[string]paceCase{
	"minor":            {from: versions[0], command: minorUpgrade, pools: 1},
	"minor-some":       {from: versions[0], command: minorUpgrade, pools: 1, stateful: 30, budget: 10},
	"minor-all":        {from: versions[0], command: minorUpgrade, pools: 1, stateful: 100, budget: 10},
	"minor-narrow":     {from: versions[0], command: minorUpgrade, pools: 3, stateful: 60, budget: 5},
	"minor-uneven":     {from: versions[0], command: minorUpgrade, pools: 1, uneven: true},
	"patch-all":        {from: earlierPatch, command: patchUpgrade, pools: 1, stateful: 100, budget: 10},
	"patch-unbudgeted": {from: earlierPatch, command: patchUpgrade, pools: 1, stateful: 100},
	"patch-check":      {from: earlierPatch, command: patchUpgrade, pools: 1, policy: slowCheck},
	"reboot":           {from: versions[0], command: "reboot", pools: 10},
	"rotation":         {from: versions[0], command: caRotation, pools: 1, daemon: true},
}

// TestRolloutPace runs the case that the variable CASE names with WORKERS workers. It prints the time that the workers
// took, and its limit: the least number of rounds, each as long as the first worker, which goes alone.
func TestRolloutPace(t *testing.T) {
	if os.Getenv("WORKERS") == "" && os.Getenv("CASE") == "" {
		t.Skip("this is a benchmark; run: make bench ONLY=rollout-pace")
	}
	count, err := strconv.Atoi(os.Getenv("WORKERS"))
	c, known := paceCases[os.Getenv("CASE")]
	if err != nil || !known {
		t.Fatalf("WORKERS must be a number, and CASE one of %v", slices.Sorted(maps.Keys(paceCases)))
	}
	workers := workerNames(count)
	simulate(t, slices.Concat(history.Planes, workers), func(t *testing.T, s *site) {
		s.prepare(c, workers, 20)
		began := time.Now()
		spans := s.spans(c.command)
		rounds := 10 // The default window is 10%.
		if replicas := count * c.stateful / 100; c.budget > 0 {
			rounds = max(rounds, (replicas+c.mayBeDown(replicas)-1)/c.mayBeDown(replicas))
		}
		var took, limit time.Duration
		for _, span := range spans {
			took, limit = took+span.took, limit+time.Duration(rounds)*span.first
		}
		t.Logf("pace: %.0f s of %.0f s; all commands took %s, with the rollouts %v", took.Seconds(), limit.Seconds(), time.Since(began), spans)
		if c.uneven {
			t.Logf("batches: %.0f s of %.0f s", took.Seconds(), inBatches(unevenDrains(count), count/rounds).Seconds())
		}
	})
}

// unevenDrains returns evenly spaced durations in an order that is the same in every run.
func unevenDrains(workers int) (out []time.Duration) {
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(workers) {
		out = append(out, (shortestDrain + (longestDrain-shortestDrain)*time.Duration(i)/time.Duration(workers-1)).Round(time.Second))
	}
	return out
}

// inBatches returns the least time for a script that drains and restarts workers in fixed batches.
func inBatches(drains []time.Duration, size int) (total time.Duration) {
	for batch := range slices.Chunk(drains, size) {
		total += slices.Max(batch) + restartTime
	}
	return total
}

func (c paceCase) mayBeDown(replicas int) int { return max(1, replicas*c.budget/100) }

func workerNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("w-%04d", i))
	}
	return names
}

// prepare creates the cluster and the workloads of a case, with some pods of Deployments for each worker.
func (s *site) prepare(c paceCase, workers []string, pods int) {
	_, err := sim.WriteTinyBundle(filepath.Join(filepath.Dir(s.dir), "bundles"), earlierPatch, "arm64")
	must(s.t, err)
	hosts := func(names []string) (out string) {
		for _, name := range names {
			out += fmt.Sprintf("{name: %s, address: %s}, ", name, s.Address(name))
		}
		return out
	}
	var pools []string
	for names := range slices.Chunk(workers, (len(workers)+c.pools-1)/c.pools) {
		pools = append(pools, fmt.Sprintf("{name: pool-%d, hosts: [%s]}", len(pools), hosts(names)))
	}
	must(s.t, os.WriteFile(filepath.Join(s.dir, "cluster.yaml"), fmt.Appendf(nil, `{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: sim}, spec: {kubernetes: {version: %s},
 provider: {ssh: {%s}}, network: {podCIDR: 10.240.0.0/12}, addons: {metrics: none}, %s controlPlane: {hosts: [%s]}, workers: [%s]}}`,
		c.from, s.login, c.policy, hosts(history.Planes), strings.Join(pools, ", ")), 0o600))
	s.exits(0, "up --yes")

	const replicas = 10
	grace := drainTime
	if c.uneven {
		grace = shortestDrain
		for i, drain := range unevenDrains(len(workers)) {
			s.addStatefulSet(slowToStop("db-"+workers[i], drain), workers[i:i+1])
		}
	}
	for i := range len(workers) * pods / replicas {
		d := slowToStop("web", grace)
		d.Namespace, d.Spec.Replicas = fmt.Sprint("team-", i), new(int32(replicas))
		s.Store(history.Planes[0], &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: d.Namespace}})
		s.Store(history.Planes[0], d)
	}
	s.Store(history.Planes[0], &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "checked", Name: "state"}})
	if c.stateful > 0 {
		d, nodes := slowToStop("db", drainTime), workers[len(workers)-len(workers)*c.stateful/100:]
		if c.budget > 0 {
			budget := policyv1.PodDisruptionBudgetSpec{Selector: d.Spec.Selector, MinAvailable: new(intstr.FromInt(len(nodes) - c.mayBeDown(len(nodes))))}
			s.Store(history.Planes[0], &policyv1.PodDisruptionBudget{ObjectMeta: d.ObjectMeta, Spec: budget})
		}
		s.addStatefulSet(d, nodes)
	}
	if c.daemon {
		d := slowToStop("agent", daemonTime)
		d.Annotations = map[string]string{world.NodesAnnotation: strings.Join(workers, " ")}
		s.Store(history.Planes[0], &appsv1.DaemonSet{ObjectMeta: d.ObjectMeta, Spec: appsv1.DaemonSetSpec{Selector: d.Spec.Selector, Template: d.Spec.Template}})
	}
	s.Pass(10 * time.Second)
	s.Delays = world.Delays{RoundTrip: 50 * time.Millisecond, KubeletStart: restartTime, Boot: bootingTime,
		Paths: map[string]time.Duration{"/api/v1/namespaces/checked/configmaps": checkTime}}
}

func slowToStop(name string, grace time.Duration) *appsv1.Deployment {
	d := history.Deployment(name, name, 1)
	d.Namespace, d.Spec.Template.Labels = "default", map[string]string{"app": name, world.SlowStopLabel: "true"}
	d.Spec.Template.Spec.TerminationGracePeriodSeconds = new(int64(grace.Seconds()))
	return d
}

// addStatefulSet runs the pod of a Deployment on each of some nodes, with a local volume.
func (s *site) addStatefulSet(d *appsv1.Deployment, nodes []string) {
	d.Annotations = map[string]string{world.NodesAnnotation: strings.Join(nodes, " ")}
	s.Store(history.Planes[0], &appsv1.StatefulSet{ObjectMeta: d.ObjectMeta,
		Spec: appsv1.StatefulSetSpec{Replicas: new(int32(len(nodes))), Selector: d.Spec.Selector, Template: d.Spec.Template}})
}

// rolloutEvent is a line of JSON progress.
type rolloutEvent struct {
	Time           time.Time
	Phase          string
	event.Progress `json:"rollout"`
}

func rolloutEvents(t *testing.T, progress string) (out []rolloutEvent) {
	for line := range strings.Lines(progress) {
		if strings.Contains(line, `"hostsTotal"`) {
			var e rolloutEvent
			must(t, json.Unmarshal([]byte(line), &e))
			out = append(out, e)
		}
	}
	return out
}

func (e rolloutEvent) workers() (names []string) {
	for name := range e.Current {
		if strings.HasPrefix(name, "w-") {
			names = append(names, name)
		}
	}
	return names
}

// span is the part of a rollout from the start of its first worker to its end.
type span struct {
	phase string
	took  time.Duration
	first time.Duration // of the first worker
	most  int           // workers at the same time
}

func (s span) String() string {
	return fmt.Sprintf("(%s: %s, the first worker %s, %d at a time)", s.phase, s.took.Round(time.Second), s.first.Round(time.Second/10), s.most)
}

// spans runs commands, which are separated by semicolons, and returns their rollouts of workers.
func (s *site) spans(commands string) (out []span) {
	for command := range strings.SplitSeq(commands, ";") {
		out = append(out, workerSpans(s.t, s.exits(0, command+" --yes -o json").Stderr)...)
	}
	return out
}

func workerSpans(t *testing.T, progress string) (out []span) {
	var began rolloutEvent
	var current span
	for _, e := range rolloutEvents(t, progress) {
		if current.most == 0 {
			began = e
		}
		if current.most = max(current.most, len(e.workers())); current.first == 0 && e.Done > began.Done {
			current.first = e.Time.Sub(began.Time)
		}
		if e.Done == e.Total && current.most > 0 {
			current.phase, current.took = e.Phase, e.Time.Sub(began.Time)
			out, current = append(out, current), span{}
		}
	}
	return out
}
