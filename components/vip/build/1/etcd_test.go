package main

import (
	"context"
	"net/netip"
	"slices"
	"syscall"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

func TestSilentMemberIsResetOncePerOutage(t *testing.T) {
	a, b := netip.MustParseAddrPort("192.0.2.1:2379"), netip.MustParseAddrPort("192.0.2.2:2379")
	silent := context.DeadlineExceeded
	var results map[netip.AddrPort]error
	var got []netip.AddrPort
	w := memberWatch{
		probe:  func(_ context.Context, m netip.AddrPort) error { return results[m] },
		reset:  func(m netip.AddrPort) error { got = append(got, m); return nil },
		silent: sets.New[netip.AddrPort](),
	}
	for _, step := range []struct {
		name string
		a, b error
		want []netip.AddrPort
	}{
		{"healthy", nil, nil, nil},
		{"restarting", syscall.ECONNREFUSED, nil, nil},
		{"no member responds", silent, silent, nil},
		{"one member is silent", silent, nil, []netip.AddrPort{a}},
		{"it stays silent", silent, nil, nil},
		{"it recovers as the other fails", nil, silent, []netip.AddrPort{b}},
		{"it fails again", silent, nil, []netip.AddrPort{a}},
	} {
		results, got = map[netip.AddrPort]error{a: step.a, b: step.b}, nil
		if w.round(t.Context(), []netip.AddrPort{a, b}); !slices.Equal(got, step.want) {
			t.Errorf("%s: reset %v, want %v", step.name, got, step.want)
		}
	}
}
