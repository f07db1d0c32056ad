package simulation

import (
	"strings"
	"testing"
)

func TestRolloutProgressOfAPausedAndResumedUpgrade(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.apply(machines, "up", versions[0])
		events := s.apply(machines, "upgrade", versions[1], "-o", "json", "--pause-after", "w-1")
		for line := range strings.Lines(events) {
			if strings.Contains(line, `"phase":"etcd"`) && strings.Contains(line, `"draining"`) {
				t.Errorf("a restart of etcd reports a drain: %s", line)
			}
		}
		events += s.apply(machines, "upgrade", versions[1], "-o", "json")
		for _, want := range []string{`"phase":"etcd"`, `"hostsDone":2,"hostsTotal":3`, `"secondsLeft":`, `"hostsDone":0,"hostsTotal":1,"current":{"w-2":"draining"}`} {
			if !strings.Contains(events, want) {
				t.Errorf("no event has %s", want)
			}
		}
	})
}
