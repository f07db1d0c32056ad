package tenant

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

// fakeEtcd serves the node ports of all nodes, except those that are down.
type fakeEtcd struct {
	down    map[string]bool
	members [Replicas][]keyValue
}

func (f *fakeEtcd) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.down[r.URL.Hostname()] {
		return nil, errors.New("no route to host")
	}
	var request keyValue
	if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
		return nil, err
	}
	var out response
	if port, _ := strconv.Atoi(r.URL.Port()); port != nodePort {
		out.KVs = f.members[port-nodePort-1]
	} else {
		for i := range f.members {
			f.members[i] = append(f.members[i], request)
		}
	}
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(out)
	return w.Result(), err
}

func fakeClient() (*Client, *fakeEtcd) {
	c, f := NewClient([]netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")}), &fakeEtcd{down: map[string]bool{}}
	c.transport = f
	return c, f
}

func TestLostCountsAcknowledgedWritesThatAnyMemberLacks(t *testing.T) {
	c, f := fakeClient()
	f.down["192.0.2.1"] = true
	for range 5 {
		c.write(t.Context())
	}
	if p := c.EndPeriod(); p.Acknowledged != 4 || p.Failed != 1 {
		t.Errorf("%v; want one failure, and then the next node", p)
	}
	if lost, err := c.Lost(t.Context()); lost != 0 || err != nil {
		t.Errorf("%d writes lost, error %v; want none", lost, err)
	}
	f.members[0], f.members[2] = f.members[0][1:], f.members[2][:3]
	if lost, err := c.Lost(t.Context()); lost != 2 || err != nil {
		t.Errorf("%d writes lost, error %v; want 2", lost, err)
	}
	f.down["192.0.2.2"] = true
	if _, err := c.Lost(t.Context()); err == nil {
		t.Error("no error without a reachable member")
	}
}

func TestPeriodIncludesAnOpenGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, f := fakeClient()
		c.write(t.Context())
		f.down = map[string]bool{"192.0.2.1": true, "192.0.2.2": true}
		<-time.After(7 * time.Second)
		c.write(t.Context())
		if p := c.EndPeriod(); p.LongestGap != 7*time.Second {
			t.Errorf("during the outage: %v", p)
		}
		<-time.After(time.Second)
		f.down = nil
		c.write(t.Context())
		if p := c.EndPeriod(); p.LongestGap != 8*time.Second || p.Acknowledged != 1 || p.Failed != 0 {
			t.Errorf("after the outage: %v", p)
		}
	})
}
