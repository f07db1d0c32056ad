package postgres

import (
	"context"
	"database/sql"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lib/pq"

	"clusterctl/e2e/tenant"
)

const (
	nodePort = 30432
	// timeout applies to each connection attempt and each response.
	timeout = 2 * time.Second
)

// Client commits numbered rows through the read-write Service. It keeps its connection, and uses the next node for each
// new one.
type Client struct {
	*tenant.Writer
	db *sql.DB
}

// Connect creates the client's table. The password is that of the user app.
func Connect(ctx context.Context, nodes []netip.Addr, password string) (*Client, error) {
	connector, err := pq.NewConnector("host=db user=app dbname=app sslmode=disable password=" + password)
	if err != nil {
		return nil, err
	}
	connector.Dialer(&dialer{nodes: nodes})
	c := &Client{db: sql.OpenDB(connector)}
	c.Writer = tenant.NewWriter(func(ctx context.Context, n int) error {
		_, err := c.db.ExecContext(ctx, "INSERT INTO rows VALUES ($1)", n)
		return err
	})
	if _, err := c.db.ExecContext(ctx, "CREATE TABLE IF NOT EXISTS rows (n integer PRIMARY KEY)"); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Close closes the connection.
func (c *Client) Close() error { return c.db.Close() }

// Lost returns how many of all acknowledged rows the primary lacks.
func (c *Client) Lost(ctx context.Context) (int, error) {
	want := c.Acknowledged()
	var have pq.Int64Array
	if err := c.db.QueryRowContext(ctx, "SELECT array_agg(n ORDER BY n) FROM rows").Scan(&have); err != nil {
		return 0, err
	}
	return len(slices.DeleteFunc(want, func(n int) bool {
		_, found := slices.BinarySearch(have, int64(n))
		return found
	})), nil
}

type dialer struct {
	nodes []netip.Addr
	next  atomic.Uint32
}

func (d *dialer) DialTimeout(network, address string, _ time.Duration) (net.Conn, error) {
	return d.Dial(network, address)
}

func (d *dialer) Dial(string, string) (net.Conn, error) {
	node := d.nodes[int(d.next.Add(1))%len(d.nodes)]
	conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(node, nodePort).String(), timeout/2)
	if err != nil {
		return nil, err
	}
	return impatientConn{conn}, nil
}

// impatientConn fails if the response to a request takes longer than the timeout.
type impatientConn struct{ net.Conn }

func (c impatientConn) Write(p []byte) (int, error) {
	if err := c.SetDeadline(time.Now().Add(timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
