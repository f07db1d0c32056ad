package history

import (
	"slices"
	"strings"
)

// layout is how a history begins.
type layout struct {
	settings
	voters []string // the machines that can have an etcd member; grow uses all of them
}

// layouts has the arguments of the action "found".
var layouts = map[string]layout{
	"1":       {settings{planes: Planes[:1], workers: Workers}, Planes},
	"3":       {settings{planes: Planes, workers: Workers}, Planes},
	"5":       {settings{planes: fivePlanes, workers: Workers}, fivePlanes},
	"compact": {settings{planes: Planes, schedulable: true}, Planes},
	"etcd":    {settings{planes: Planes, etcd: etcdHosts, workers: Workers}, etcdHosts},
}

func layoutOf(actions []string) layout { return layouts[strings.TrimPrefix(actions[0], "found:")] }

// Machines returns the machines that a valid history needs.
func Machines(actions []string) []string { return layoutOf(actions).machines() }

func (l layout) machines() []string { return slices.Concat(l.servers(), Workers, l.etcd) }

// servers returns the machines that can have an API server.
func (l layout) servers() []string {
	if l.etcd != nil {
		return l.planes
	}
	return l.voters
}

// members returns the list of the spec that has the etcd members.
func (s *settings) members() *[]string {
	if s.etcd != nil {
		return &s.etcd
	}
	return &s.planes
}
