package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// situations leave a settled cluster in a state that commands must respect. MEMBER and WORKER stand for their subject.
var situations = []string{
	"power-off:WORKER", "power-off:MEMBER", "lose-login:WORKER", "lose-login:MEMBER", "partition:WORKER", "partition:MEMBER",
	"lose-disk:MEMBER", "lose-majority:MEMBER", "upgrade:MEMBER", "emulate", "rotate:PAUSING", "older-state", "KILLED", "delete:WORKER",
}

// responses are pairs of commands. The first leaves a situation as it is, and the second can end it.
var responses = []string{
	"job:certificates REMOVAL", "job:repair replace:SUBJECT", "job:backup restore", "reboot:OTHER repair",
	"rotate:ANY configure", "revoke:LEAK up", "lose-state upgrade",
}

// WithPairs settles the cluster after a history, and adds a situation and two commands. Random choices reach few of
// these combinations, so the seed counts through them: any 98 consecutive seeds have all.
func WithPairs(seed uint64, actions []string) []string {
	random, l := rand.New(rand.NewPCG(seed, 2)), layoutOf(actions)
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	situation := situations[seed%uint64(len(situations))]
	response := responses[seed/uint64(len(situations))%uint64(len(responses))]
	if situation == "emulate" || strings.HasPrefix(situation, "upgrade") { // They need the earlier version.
		actions = slices.DeleteFunc(slices.Clone(actions), func(a string) bool { return strings.Contains(a, "upgrade") || strings.HasPrefix(a, "emulate") })
	}
	subject := pick(l.voters...)
	removal := "shrink:" + pick(without(l.voters, subject)...)
	if strings.Contains(situation, "WORKER") || !strings.Contains(situation, "MEMBER") && random.IntN(2) == 0 {
		if subject = pick(Workers...); strings.HasSuffix(response, "REMOVAL") && strings.HasPrefix(situation, string(LoseLogin)) {
			subject = volumeHost // Only a host that works must keep its volume.
		}
		removal = "remove:" + subject
	}
	settled := newSketch(l, []string{"grow", "add"})
	killed := pick("configure", "job:certificates", "rotate:etcd", "rotate:encryption-key", "replace:"+subject, "reboot:"+subject)
	words := strings.NewReplacer("WORKER", subject, "MEMBER", subject, "SUBJECT", subject, "OTHER", pick(without(l.machines(), subject)...),
		"REMOVAL", removal, "KILLED", fmt.Sprintf("%s@%d", killed, 1+random.IntN(settled.steps(killed))), "LEAK", pick("kubeconfig", "state"),
		"PAUSING", pick("cluster", "service-account-key"), "ANY", pick("etcd", "cluster", "front-proxy", "service-account-key", "encryption-key"))
	return slices.Concat(actions, strings.Fields(words.Replace("settle "+situation+" "+response)))
}
