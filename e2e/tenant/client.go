package tenant

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"clusterctl/e2e/load"
)

const (
	writeInterval = 100 * time.Millisecond
	writeTimeout  = time.Second
	readTimeout   = 10 * time.Second
)

// Client writes a new key at a fixed interval through the Service's node port. Each request opens a new connection.
// After a failure, the client moves to the next node, as a load balancer would. It is safe for concurrent use.
type Client struct {
	transport http.RoundTripper

	mu           sync.Mutex
	nodes        []netip.Addr
	current      int // index of the node in use, modulo their number
	attempts     int
	acknowledged []string
	lastWrite    time.Time
	period       Period
}

// Period is what the client saw between two calls of EndPeriod.
type Period struct {
	Acknowledged, Failed int
	LongestGap           time.Duration // between two acknowledged writes
	GapEnd               time.Time
}

func (p Period) String() string {
	return fmt.Sprintf("%d writes acknowledged, %d failed, longest gap %v until %s",
		p.Acknowledged, p.Failed, p.LongestGap.Round(time.Millisecond), p.GapEnd.UTC().Format(time.TimeOnly))
}

// NewClient returns a client that uses the node ports of these nodes.
func NewClient(nodes []netip.Addr) *Client {
	return &Client{transport: &http.Transport{DisableKeepAlives: true}, nodes: nodes, lastWrite: time.Now()}
}

// SetNodes replaces the addresses of the nodes.
func (c *Client) SetNodes(nodes []netip.Addr) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = nodes
}

// Start writes until stop is called.
func (c *Client) Start(ctx context.Context) (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastWrite = time.Now()
	return load.Every(ctx, writeInterval, c.write)
}

// keyValue is a part of several messages of etcd's JSON API.
type keyValue struct {
	Key      []byte `json:"key,omitempty"`
	Value    []byte `json:"value,omitempty"`
	RangeEnd []byte `json:"range_end,omitempty"`
}

type request struct {
	keyValue
	TargetID string `json:"targetID,omitempty"`
}

type response struct {
	Header struct {
		MemberID string `json:"member_id"`
	} `json:"header"`
	Leader string     `json:"leader"`
	KVs    []keyValue `json:"kvs"`
}

func (c *Client) write(ctx context.Context) {
	c.mu.Lock()
	c.attempts++
	key := fmt.Appendf(nil, "write/%d", c.attempts)
	c.mu.Unlock()
	_, err := c.call(ctx, writeTimeout, nodePort, "kv/put", request{keyValue: keyValue{Key: key, Value: key}})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil:
		c.acknowledged = append(c.acknowledged, string(key))
		c.period.Acknowledged++
		c.noteGap()
		c.lastWrite = time.Now()
	case ctx.Err() == nil:
		c.period.Failed++
	}
}

// noteGap must be called with the mutex held.
func (c *Client) noteGap() {
	if gap := time.Since(c.lastWrite); gap > c.period.LongestGap {
		c.period.LongestGap, c.period.GapEnd = gap, time.Now()
	}
}

// EndPeriod returns what happened since its last call. A gap that is still open counts in this period and in the next.
func (c *Client) EndPeriod() Period {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.noteGap()
	ended := c.period
	c.period = Period{}
	return ended
}

// Lost returns how many of all acknowledged writes are missing on at least one member. It fails unless every member
// serves a linearizable read.
func (c *Client) Lost(ctx context.Context) (int, error) {
	c.mu.Lock()
	want := slices.Clone(c.acknowledged)
	c.mu.Unlock()
	copies := map[string]int{}
	for member := range Replicas {
		all, err := c.call(ctx, readTimeout, memberPort(member), "kv/range", request{keyValue: keyValue{Key: []byte("write/"), RangeEnd: []byte("write0")}})
		if err != nil {
			return 0, fmt.Errorf("cannot read from tenant-%d: %w", member, err)
		}
		for _, kv := range all.KVs {
			if bytes.Equal(kv.Key, kv.Value) {
				copies[string(kv.Key)]++
			}
		}
	}
	return len(slices.DeleteFunc(want, func(key string) bool { return copies[key] == Replicas })), nil
}

func memberPort(member int) uint16 { return nodePort + 1 + uint16(member) }

func (c *Client) call(ctx context.Context, timeout time.Duration, port uint16, method string, in request) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.mu.Lock()
	used := c.current
	address := netip.AddrPortFrom(c.nodes[used%len(c.nodes)], port)
	c.mu.Unlock()
	out, err := c.post(ctx, "http://"+address.String()+"/v3/"+method, in)
	if err != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.current = max(c.current, used+1)
	}
	return out, err
}

func (c *Client) post(ctx context.Context, url string, in request) (out response, err error) {
	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	res, err := c.transport.RoundTrip(req)
	if err != nil {
		return out, err
	}
	defer func() { _ = res.Body.Close() }()
	if body, err = io.ReadAll(res.Body); err != nil {
		return out, err
	}
	if res.StatusCode != http.StatusOK {
		return out, fmt.Errorf("%s: %s: %s", url, res.Status, body)
	}
	err = json.Unmarshal(body, &out)
	return out, err
}
