package simulation

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"clusterctl/e2e/history"
	"clusterctl/e2e/suite/resume"
)

// generate returns the history of a seed.
func generate(seed uint64) []string { return history.WithPairs(seed, history.Generate(seed, 8)) }

// TestReplay plays the seed or the actions in the variable HISTORY. The other tests run it in a process for each history.
func TestReplay(t *testing.T) {
	actions := strings.Fields(os.Getenv("HISTORY"))
	if len(actions) == 0 {
		t.Skip("HISTORY is not set")
	}
	if actions[0] == "help" {
		t.Skip(history.Usage)
	}
	if seed, err := strconv.ParseUint(actions[0], 10, 64); err == nil {
		actions = generate(seed)
	}
	must(t, history.Validate(actions))
	simulate(t, history.Machines(actions), func(t *testing.T, s *site) {
		p := history.Player{Site: s, T: t, Dir: s.dir, Name: "sim", Login: s.login, Versions: versions, Image: "web"}
		p.Play(actions)
		t.Log("effects:", p.Effects)
		t.Log("trace:", strings.Join(p.Trace, " "))
	})
}

var invariant = regexp.MustCompile(`invariant: [^:]*`)

// play returns the invariant that a history breaks, or "", and its log.
func play(t *testing.T, actions []string) (broken, log string) {
	return playWith(t, os.Args[0], actions)
}

func playWith(t *testing.T, binary string, actions []string) (broken, log string) {
	cmd := exec.CommandContext(t.Context(), binary, "-test.run=^TestReplay$", "-test.v", "-test.timeout=5m")
	cmd.Env = append(os.Environ(), "HISTORY="+strings.Join(actions, " "), "GOMAXPROCS=1", "GOGC=400")
	out, err := cmd.CombinedOutput()
	if err != nil {
		broken = cmp.Or(string(invariant.Find(out)), err.Error())
	}
	return broken, string(out)
}

// TestHistories plays the seeds in the variable SEEDS, such as 1-1000.
func TestHistories(t *testing.T) {
	from, to, _ := strings.Cut(cmp.Or(os.Getenv("SEEDS"), "1-4"), "-")
	first, badFirst := strconv.ParseUint(from, 10, 64)
	last, badLast := strconv.ParseUint(cmp.Or(to, from), 10, 64)
	if badFirst != nil || badLast != nil || first > last {
		t.Fatal("SEEDS must be a number or FIRST-LAST, such as 1-100")
	}
	playSeeds(t, first, last, generate)
}

// TestEmergenciesFinish plays two short histories for each of the pool's seeds, so that two seeds cover all emergencies.
func TestEmergenciesFinish(t *testing.T) {
	const perSeed = 2
	first, last := resume.Seeds(t)
	playSeeds(t, first*perSeed, (last+1)*perSeed-1, history.WithEmergency)
}

func playSeeds(t *testing.T, first, last uint64, generate func(uint64) []string) {
	var mu sync.Mutex
	var total history.Effects
	t.Cleanup(func() { t.Log(total.Summary()) })
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			actions := generate(seed)
			t.Log(actions)
			broken, log := play(t, actions)
			if broken == "" {
				var e history.Effects
				_, counts, _ := strings.Cut(log, "effects: ")
				_, err := fmt.Sscanf(counts, "{%d %d %d %d %d}", &e.Actions, &e.Changed, &e.Refused, &e.Interruptions, &e.Fired)
				must(t, err)
				mu.Lock()
				defer mu.Unlock()
				total.Add(e)
				return
			}
			actions = history.Shrink(actions, func(part []string) bool {
				again, shorter := play(t, part)
				if again == broken {
					log = shorter
				}
				return again == broken
			})
			t.Errorf("%s\nseed %d: %s\nreplay: make history HISTORY='%s'", log, seed, broken, strings.Join(actions, " "))
		})
	}
}

func TestHistoryOfReference(t *testing.T) {
	t.Parallel()
	if _, log := play(t, history.ActionsOf(history.Reference)); !strings.Contains(log, history.Reference+"\n") {
		t.Errorf("want the trace %s:\n%s", history.Reference, log)
	}
}

// TestHistoriesThatOnceFailed does not depend on the generator. An action can end with the exit code that it must have.
// Each seed selects every 12th history.
func TestHistoriesThatOnceFailed(t *testing.T) {
	exitCode, sampled := regexp.MustCompile(`(\S+)=\d`), resume.Sample(t, 12)
	for i, actions := range []string{
		"found:1 upgrade:cp-1 older-state job:certificates",
		"found:1 grow@35 upgrade",
		"found:1 revoke:state@185 revoke:kubeconfig revoke:state",
		"found:1 grow rotate:front-proxy@15:power-off:cp-2 lose-state",
		"found:3 lose-disk:cp-3 lose-disk:cp-1 power-off:cp-1 shrink:cp-1 lose-state",
		"found:compact revoke:state@511:power-off:cp-3 repair repair settle",
		"found:compact settle older-state replace:w-1=0",
		"found:1 grow lose-disk:cp-2 lose-majority:cp-2 emulate shrink:cp-1",
		"found:1 delete:cp-1 settle partition:w-1 job:backup restore=4",
		"found:3 replace:cp-2@26 lose-majority:cp-1 repair older-state",
		"found:3 partition:cp-1 job:repair=0 reboot:w-1=0",
		"found:3 partition:w-1 months revoke:kubeconfig=0 heal up=0",
		"found:1 revoke:kubeconfig@8",
		"found:1 grow rotate:service-account-key undo-rotation@24",
		"found:3 partition:cp-3 replace:w-2=1",
		"found:etcd partition:etcd-1 job:certificates=0 rotate:etcd=1",
		"found:1 partition:w-1 restore=4",
		"found:1 power-off:w-2 remove:w-1=1",
		"found:1 power-off:w-2 grow=4 heal settle job:backup=0",
		"found:etcd revoke:state@103:power-off:cp-2 older-state",
		"found:etcd replace:etcd-3@22:lose-disk:etcd-1",
		"found:1 rotate:service-account-key older-state grow shrink:cp-3",
		"found:3 lose-majority:cp-2 repair lose-state",
		"found:1 power-off:cp-1 lose-state lose-state",
		"found:3 lose-state older-state shrink:cp-1",
		"found:1 grow shrink:cp-2@5:partition:w-1 heal revoke:state=0",
		"found:1 grow shrink:cp-2@5:partition:w-1 heal restore=0",
		"found:3 revoke:kubeconfig@6:power-off:cp-1",
		"found:3 revoke:kubeconfig@6:power-off:cp-1 repair lose-state",
		"found:5 lose-disk:cp-1 lose-disk:cp-2 replace:cp-2=0",
		"found:5 lose-disk:cp-1 lose-disk:cp-2 repair@1",
		"found:1 grow power-off:cp-2 lose-state repair job:certificates=3",
		"found:3 partition:cp-3 repair",
		"found:5 power-off:cp-5 lose-disk:cp-3 repair",
		"found:5 rotate:service-account-key older-state",
		"found:3 upgrade:cp-2 lose-disk:cp-1 lose-disk:cp-3 lose-disk:cp-2",
		"found:compact upgrade@60 upgrade=0",
		"found:3 power-off:cp-3 shrink:cp-1=0 lose-disk:cp-1",
		"found:1 grow@1 lose-state=0",
		"found:3 rotate:etcd older-state lose-disk:cp-2",
		"found:3 power-off:cp-2 shrink:cp-1 revoke:kubeconfig=0 heal grow=0",
		"found:1 remove:w-1=0 replace:w-2=0",
		"found:1 restore=0 older-state",
		"found:3 power-off:cp-2 lose-disk:cp-3 repair@7",
		"found:1 lose-login:w-2 upgrade revoke:kubeconfig=0 heal up=0",
		"found:3 restore@8 months lose-disk:cp-2",
		"found:3 restore@8 months power-off:cp-2 repair",
		"found:3 restore@8 months lose-majority:cp-1 repair",
		"found:3 restore@8 lose-state=0",
		"found:3 power-off:cp-3 lose-state repair",
		"found:3 power-off:cp-1 lose-state heal up=0",
		"found:3 remove:w-1@2 lose-state",
		"found:3 job:certificates shrink:cp-1 older-state",
		"found:1 rotate:encryption-key older-state job:backup=5",
		"found:3 delete:w-2 upgrade:cp-2",
		"found:3 delete:w-2 upgrade:w-1",
		"found:etcd lose-majority:etcd-2 repair older-state",
		"found:3 emulate=0 undo-upgrade=0 emulate=0",
		"found:3 emulate reboot:w-1=0",
		"found:1 lose-state=0 lose-disk:cp-1",
		"found:compact lose-state replace:cp-2@25:lose-disk:cp-1 older-state",
		"found:3 emulate replace:cp-2@22:lose-disk:cp-3 upgrade:cp-2",
		"found:1 grow rotate:encryption-key revoke:state@82:lose-disk:cp-1 older-state",
		"found:3 emulate upgrade older-spec=0",
		"found:1 grow power-off:cp-2 shrink:cp-1 older-state",
		"found:etcd power-off:etcd-1 repair heal restore lose-state settle",
		"found:etcd replace:etcd-3@25 replace:etcd-1=3",
		"found:5 replace:cp-3@40 lose-disk:cp-1 replace:cp-1",
		"found:1 grow revoke:state@250:lose-disk:cp-1 lose-state",
		"found:1 restart:kubelet:cp-1 revoke:state@187:lose-disk:cp-1=4",
		"found:3 revoke:state@255:power-off:cp-3 repair settle",
		"found:3 emulate=0 restore=0 undo-upgrade=0",
		"found:3 emulate lose-majority:cp-1 repair=0 undo-upgrade=0",
		"found:3 restore@75:lose-disk:cp-2=1",
		"found:compact revoke:state@489 configure=0",
		"found:1 partition:w-1 remove:w-1=0",
		"found:3 rotate:service-account-key finish-rotation=0",
		"found:1 grow upgrade@61:lose-disk:cp-2=1",
		"found:1 grow replace:w-2@28:power-off:cp-1 delete:w-1 lose-disk:cp-2",
		"found:1 grow shrink:cp-1@13:power-off:cp-1 lose-state heal lose-state=5 repair",
		"found:3 lose-state older-state revoke:state=5",
		"found:3 rotate:service-account-key older-state revoke:state=5",
		"found:1 job:certificates older-state job:certificates=5 rotate:encryption-key=5 rotate:etcd=5 revoke:kubeconfig=5",
		"found:etcd revoke:kubeconfig lose-disk:etcd-2 older-state",
		"found:3 shrink:cp-3 replace:cp-3=3",
		"found:1 grow shrink:cp-1@6:lose-disk:cp-1 lose-state=5",
		"found:compact lose-majority:cp-2 repair grow shrink:cp-3",
		"found:1 lose-disk:cp-1 lose-state",
		"found:3 restore@44:lose-disk:cp-2 older-state",
		"found:etcd emulate undo-upgrade@15 lose-disk:etcd-2 lose-disk:etcd-1",
		"found:3 emulate@15 lose-disk:cp-2 lose-disk:cp-3",
		"found:3 emulate@30 lose-disk:cp-2 lose-disk:cp-3",
		"found:1 grow rotate:front-proxy lose-majority:cp-1 repair older-state",
		"found:1 grow@66 upgrade:w-1 lose-state",
		"found:1 grow@260 lose-state",
		"found:5 rotate:cluster undo-rotation",
		"found:1 grow@76 revoke:state",
		"found:etcd power-off:etcd-1 emergency:renew=4",
		"found:3 power-off:w-1 reboot:w-2=1",
		"found:etcd power-off:cp-1 emergency:revoke=0",
		"found:3 partition:w-1 revoke:kubeconfig",
		"found:1 grow lose-majority:cp-1 repair older-state",
		"found:etcd rotate:etcd@15:lose-disk:etcd-3 repair lose-majority:etcd-1 lose-state",
		"found:etcd replace:cp-1@14:partition:cp-3 delete:cp-2 reboot:w-1 settle lose-login:w-2 job:backup restore=4",
		"found:1 grow lose-majority:cp-2 job:repair lose-state repair upgrade upgrade:cp-1@6:power-off:cp-2", // seed 70070
		"found:3 remove:w-2 job:certificates@14:power-off:cp-2 repair@13:second-operator job:repair older-state job:repair remove:w-1@16", // seed 70107
		"found:1 grow job:backup partition:w-1 remove:w-1@5 revoke:state lose-state job:certificates@110:power-off:w-2",                   // seed 70157
	} {
		if !sampled(i) {
			continue
		}
		t.Run(actions, func(t *testing.T) {
			t.Parallel()
			broken, log := play(t, strings.Fields(exitCode.ReplaceAllString(actions, "$1")))
			if broken != "" || slices.ContainsFunc(exitCode.FindAllString(actions, -1), func(want string) bool { return !strings.Contains(log, want) }) {
				t.Error(log)
			}
		})
	}
}

func TestHistorySyntax(t *testing.T) {
	for seed := range uint64(1000) {
		must(t, history.Validate(history.WithNetworkFaults(seed, generate(seed))))
		must(t, history.Validate(history.WithEmergency(seed)))
	}
	for _, actions := range []string{"grow", "found:3 backup", "found:3 replace:nosuch", "found:1 grow@x", "found:1 up@3:explode"} {
		if history.Validate(strings.Fields(actions)) == nil {
			t.Errorf("%q is accepted", actions)
		}
	}
}
