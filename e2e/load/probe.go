package load

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
)

// IsolatePeer and Reconnect are scripts that cut a host's etcd member from its peers, and end any fault that Drop began.
var (
	IsolatePeer = Drop("tcp dport 2380", "tcp sport 2380")
	Reconnect   = "nft delete table inet fault"
)

// Drop returns a script that makes a host drop the incoming packets that match any of the nftables expressions.
func Drop(matches ...string) string {
	script := "nft 'add table inet fault; add chain inet fault in { type filter hook input priority -10; }; add rule inet fault in tcp dport 22 accept"
	for _, match := range matches {
		script += "; add rule inet fault in iif != lo " + match + " drop"
	}
	return script + "'"
}

// Probe creates five objects a second and watches them. Unlike Client, it does not slow down when requests hang.
type Probe struct {
	api      kubernetes.Interface
	selector metav1.ListOptions
	stop     [2]func()
	running  sync.WaitGroup

	mu      sync.Mutex
	writes  []probeWrite
	watched map[string]bool
}

type probeWrite struct {
	name  string
	began time.Time
	err   error
}

// Outcome counts the writes of a Probe.
type Outcome struct {
	Writes, Failed int
	Unwatched      int // acknowledged, and not delivered to the watch
	Lost           int // acknowledged at any time, and missing afterwards
}

func (o Outcome) String() string {
	return fmt.Sprintf("%d of %d writes failed, %d were not watched, %d were lost", o.Failed, o.Writes, o.Unwatched, o.Lost)
}

// StartProbe starts writing and watching. A write fails after the given limit.
func StartProbe(ctx context.Context, api kubernetes.Interface, limit time.Duration) *Probe {
	id, objects, count := rand.String(8), api.CoreV1().ConfigMaps("default"), 0
	p := &Probe{api: api, selector: metav1.ListOptions{LabelSelector: "probe=" + id}, watched: map[string]bool{}}
	p.stop[0] = Every(ctx, 200*time.Millisecond, func(context.Context) {
		count++
		w := probeWrite{name: id + "-" + strconv.Itoa(count), began: time.Now()}
		p.running.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			_, w.err = objects.Create(ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: w.name, Labels: map[string]string{"probe": id}}}, metav1.CreateOptions{})
			p.mu.Lock()
			defer p.mu.Unlock()
			p.writes = append(p.writes, w)
		})
	})
	p.stop[1] = Every(ctx, 200*time.Millisecond, func(ctx context.Context) { // A watch that ends is opened again.
		if events, err := objects.Watch(ctx, p.selector); err == nil {
			p.follow(events)
		}
	})
	return p
}

func (p *Probe) follow(events watch.Interface) {
	defer events.Stop()
	for e := range events.ResultChan() {
		if object, ok := e.Object.(*corev1.ConfigMap); ok {
			p.mu.Lock()
			p.watched[object.Name] = true
			p.mu.Unlock()
		}
	}
}

// Stop ends the writes and the watch.
func (p *Probe) Stop() {
	p.stop[0]()
	p.running.Wait()
	p.stop[1]()
}

// Outcome counts the writes that began in a period. The probe must have stopped, and the API must work.
func (p *Probe) Outcome(ctx context.Context, from, to time.Time) (out Outcome, err error) {
	list, err := p.api.CoreV1().ConfigMaps("default").List(ctx, p.selector)
	if err != nil {
		return out, err
	}
	stored := map[string]bool{}
	for _, object := range list.Items {
		stored[object.Name] = true
	}
	for _, w := range p.writes {
		if w.err == nil && !stored[w.name] {
			out.Lost++
		}
		if w.began.Before(from) || w.began.After(to) {
			continue
		}
		if out.Writes++; w.err != nil {
			out.Failed++
		} else if !p.watched[w.name] {
			out.Unwatched++
		}
	}
	return out, nil
}
