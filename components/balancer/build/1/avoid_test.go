package main

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAvoidedMemberLosesOnlyIdleConnections(t *testing.T) {
	p := newPool("Ab")
	local, other := p.members[0], p.members[1]
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	quiet, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	client, server := net.Pipe() // Its idle time is always zero.
	idle, busy := &link{client: quiet, server: quiet}, &link{client: client, server: server}
	p.attach(local, idle)
	p.attach(local, busy)
	for tick := time.Tick(avoidGap / 4); idleTime(quiet) < avoidGap; {
		<-tick
	}
	p.record(local, result{})
	if p.avoid("a"); idle.cut || names(p.candidates()) != "a b" {
		t.Fatal("the only working member has lost clients")
	}
	p.record(other, result{})
	p.record(other, result{})
	if remain := p.avoid("a"); !remain || !idle.cut || busy.cut || names(p.candidates()) != "b a" {
		t.Errorf("remain %t, idle cut %t, busy cut %t, candidates %s", remain, idle.cut, busy.cut, names(p.candidates()))
	}
	if p.avoid(""); names(p.candidates()) != "a b" || len(local.recent) > 0 {
		t.Error("the member is still avoided, or its pause still counts")
	}
}

func TestAvoidanceExpires(t *testing.T) {
	path := filepath.Join(t.TempDir(), "avoid")
	if got := avoided(path); got != "" {
		t.Errorf("a missing file names %q", got)
	}
	if err := os.WriteFile(path, []byte("cp-1"), 0o600); err != nil || avoided(path) != "cp-1" {
		t.Errorf("a new file names %q; error %v", avoided(path), err)
	}
	if err := os.Chtimes(path, time.Time{}, time.Now().Add(-2*avoidLimit)); err != nil || avoided(path) != "" {
		t.Errorf("an old file names %q; error %v", avoided(path), err)
	}
}
