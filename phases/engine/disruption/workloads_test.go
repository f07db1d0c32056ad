package disruption

import (
	"errors"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	ktest "k8s.io/client-go/testing"
)

func TestUnreadableWorkloadCountsByItsPods(t *testing.T) {
	inBubble(t, func(c *tenants) {
		c.run("StatefulSet", "odd", "w1", "w2")
		c.run("Deployment", "web", "w1", "w2")
		c.api.PrependReactor("get", "statefulsets", func(ktest.Action) (bool, runtime.Object, error) {
			return true, nil, errors.New("conversion failed")
		})
		g := c.guard()
		c.takes(0, func() error { return c.drain(g, "w1") })
		c.set("odd-w1", false, "second")
		time.AfterFunc(time.Minute, func() { c.set("odd-w1", true, "second") })
		c.takes(time.Minute, func() error { return c.end(g, "w1") })
	})
}

func TestWorkloadWaitSkipsOnlyTheNamedTarget(t *testing.T) {
	for target, skipped := range map[string]bool{"shop/web": true, "w1": true, "shop/db": false, "w2": false} {
		inBubble(t, func(c *tenants) {
			c.run("Deployment", "web", "w1", "w2")
			g := c.guard("workloads:" + target)
			c.must(c.drain(g, "w1"))
			c.set("web-w1", false, "second")
			if err := c.end(g, "w1"); (err == nil) != skipped {
				c.Errorf("%s: error %v", target, err)
			}
		})
	}
}
