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
)

const (
	writeTimeout = time.Second
	readTimeout  = 10 * time.Second
)

// Client writes a new key at a fixed interval through the Service's node port. Each request opens a new connection.
// After a failure, the client moves to the next node, as a load balancer would. It is safe for concurrent use.
type Client struct {
	*Writer
	transport http.RoundTripper

	mu      sync.Mutex
	nodes   []netip.Addr
	current int // index of the node in use, modulo their number
}

// NewClient returns a client that uses the node ports of these nodes.
func NewClient(nodes []netip.Addr) *Client {
	c := &Client{transport: &http.Transport{DisableKeepAlives: true}, nodes: nodes}
	c.Writer = NewWriter(func(ctx context.Context, n int) error {
		_, err := c.call(ctx, writeTimeout, nodePort, "kv/put", keyValue{Key: keyOf(n), Value: keyOf(n)})
		return err
	})
	return c
}

func keyOf(n int) []byte { return fmt.Appendf(nil, "write/%d", n) }

// keyValue is a part of several messages of etcd's JSON API.
type keyValue struct {
	Key      []byte `json:"key,omitempty"`
	Value    []byte `json:"value,omitempty"`
	RangeEnd []byte `json:"range_end,omitempty"`
}

type response struct {
	KVs []keyValue `json:"kvs"`
}

// Lost returns how many of all acknowledged writes are missing on at least one member. It fails unless every member
// serves a linearizable read.
func (c *Client) Lost(ctx context.Context) (int, error) {
	want := c.Acknowledged()
	copies := map[string]int{}
	for member := range Replicas {
		all, err := c.call(ctx, readTimeout, memberPort(member), "kv/range", keyValue{Key: []byte("write/"), RangeEnd: []byte("write0")})
		if err != nil {
			return 0, fmt.Errorf("cannot read from tenant-%d: %w", member, err)
		}
		for _, kv := range all.KVs {
			if bytes.Equal(kv.Key, kv.Value) {
				copies[string(kv.Key)]++
			}
		}
	}
	return len(slices.DeleteFunc(want, func(n int) bool { return copies[string(keyOf(n))] == Replicas })), nil
}

func memberPort(member int) uint16 { return nodePort + 1 + uint16(member) }

func (c *Client) call(ctx context.Context, timeout time.Duration, port uint16, method string, in keyValue) (response, error) {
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

func (c *Client) post(ctx context.Context, url string, in keyValue) (out response, err error) {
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
