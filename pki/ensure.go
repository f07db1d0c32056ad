package pki

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/provision/fanout"
)

const (
	// A certificate is renewed when this part of its life is over at the latest,
	renewNumerator, renewDenominator = 2, 3
	// and up to this part of it earlier: a mistake in one is not made everywhere on the same day.
	spreadDenominator = 6
)

// Action is what happens to a certificate.
type Action string

const (
	Issue   Action = "issue"    // there was none
	Reissue Action = "re-issue" // there was one that is no longer right
	Drop    Action = "drop"     // nobody asks for it any more
)

// Change is one certificate that is issued or dropped, and why.
type Change struct {
	Host   string   `json:"host,omitempty"`
	Name   string   `json:"name"`
	Action Action   `json:"action"`
	Reason string   `json:"reason"`           // short: "SAN +2", "renewal due since 2027-06-30"
	Detail []string `json:"detail,omitempty"` // "+api.example.test", "-192.0.2.7"
}

func (c Change) String() string {
	return fmt.Sprintf("%s %s: %s", c.Action, title(c.Host, c.Name), c.Reason)
}

// due gives the requests that need a new certificate, and for each the change at the same index.
func (s *Secrets) due(reqs []Request, now time.Time) ([]Request, []Change, error) {
	if err := s.checkAll(reqs, now); err != nil {
		return nil, nil, err
	}
	found := make([]*Change, len(reqs))
	_ = fanout.Compute(reqs, func(i int, r Request) error {
		found[i] = s.changeFor(r, now)
		return nil
	})
	var todo []Request
	var changes []Change
	for i, c := range found {
		if c != nil {
			todo = append(todo, reqs[i])
			changes = append(changes, *c)
		}
	}
	return todo, changes, nil
}

// checkAll refuses requests that cannot be served, all at once.
func (s *Secrets) checkAll(reqs []Request, now time.Time) error {
	var errs []error
	seen := make(map[leafKey]bool, len(reqs))
	used := make(map[Authority]bool, 3)
	for _, r := range reqs {
		if err := r.check(); err != nil {
			errs = append(errs, err)
			continue
		}
		if seen[leafKey{r.Host, r.Name}] {
			errs = append(errs, fmt.Errorf("%s is requested twice", r.title()))
		}
		seen[leafKey{r.Host, r.Name}] = true
		used[r.CA] = true
	}
	for _, name := range Authorities() {
		if end := s.Signer(name).NotAfter(); used[name] && !now.Before(end) {
			errs = append(errs, fmt.Errorf("the %s expired on %s and must be rotated before it can sign certificates", name.Title(), end.Format(time.DateOnly)))
		}
	}
	return errors.Join(errs...)
}

// changeFor gives nil when the certificate that is there stays.
func (s *Secrets) changeFor(r Request, now time.Time) *Change {
	c := &Change{Host: r.Host, Name: r.Name}
	leaf, ok := s.Leaf(r.Host, r.Name)
	if !ok {
		c.Action, c.Reason = Issue, "missing"
		return c
	}
	ca := s.Signer(r.CA)
	if ca.Lost() {
		return nil
	}
	reasons, detail := differences(r, leaf, ca)
	if leaf.renew {
		reasons = append(reasons, "rotation of all certificates")
	}
	if why := tooOld(r, leaf, ca, now); why != "" {
		reasons = append(reasons, why)
	}
	if len(reasons) == 0 {
		return nil
	}
	c.Action, c.Reason, c.Detail = Reissue, strings.Join(reasons, ", "), detail
	return c
}

// differences compares what is asked for with the certificate itself, not with a note of what
// was asked for when it was issued. The order of names does not matter.
func differences(r Request, l Leaf, ca CA) (reasons, detail []string) {
	cert := l.cert
	if !ca.signed(cert) {
		reasons = append(reasons, "not signed by the current "+ca.Name.Title())
	}
	if cert.Subject.CommonName != r.CommonName {
		reasons = append(reasons, "common name")
		detail = append(detail, "-"+cert.Subject.CommonName, "+"+r.CommonName)
	}
	more, less := compare(r.Organization, cert.Subject.Organization)
	if len(more)+len(less) > 0 {
		reasons = append(reasons, "organization")
		detail = append(append(detail, more...), less...)
	}
	more, less = compare(r.sans(), certSANs(cert))
	if text := counts(len(more), len(less)); text != "" {
		reasons = append(reasons, "SAN"+text)
		detail = append(append(detail, more...), less...)
	}
	if !slices.Equal(r.Usage.extKeyUsages(), cert.ExtKeyUsage) {
		reasons = append(reasons, "usage")
	}
	if want, have := r.Algorithm.orDefault(), algorithmOf(cert.PublicKey); want != have {
		reasons = append(reasons, fmt.Sprintf("its key type is %s but the spec requires %s", have, want))
	}
	return reasons, detail
}

// compare gives what is only in want with a plus, and what is only in have with a minus.
func compare(want, have []string) (more, less []string) {
	for _, v := range want {
		if !slices.Contains(have, v) {
			more = append(more, "+"+v)
		}
	}
	for _, v := range have {
		if !slices.Contains(want, v) {
			less = append(less, "-"+v)
		}
	}
	return more, less
}

// counts is " +2 -1", without a part that is zero.
func counts(more, less int) string {
	var b strings.Builder
	if more > 0 {
		fmt.Fprintf(&b, " +%d", more)
	}
	if less > 0 {
		fmt.Fprintf(&b, " -%d", less)
	}
	return b.String()
}

// tooOld says why a certificate is to be renewed. One that would not live longer by it stays:
// near the end of an authority every run would renew everything.
func tooOld(r Request, l Leaf, ca CA, now time.Time) string {
	end := l.NotAfter()
	if !leafEnd(ca, r.life(), now).After(end) {
		return ""
	}
	if !now.Before(end) {
		return "expired on " + end.Format(time.DateOnly)
	}
	if due := renewalOf(r, l); !now.Before(due) {
		return "renewal due since " + due.Format(time.DateOnly)
	}
	return ""
}

// renewalOf is when a certificate is renewed: for each program of each host at another time between a half and two
// thirds of the certificate's life. Where those that are issued now live shorter it is so long before the end as with them.
func renewalOf(r Request, l Leaf) time.Time {
	life := min(l.NotAfter().Sub(l.Begin()), r.life())
	sum := sha256.Sum256([]byte(r.Host + "\x00" + r.program()))
	early := binary.BigEndian.Uint64(sum[:]) % uint64(life/spreadDenominator)
	return l.NotAfter().Add(-life/renewDenominator*(renewDenominator-renewNumerator) - time.Duration(early))
}

// At gives the secrets as hosts have them at a time: certificates in store have taken the place of those before them.
func (s *Secrets) At(now time.Time) *Secrets {
	out := s.Clone()
	for key, l := range out.leaves {
		for len(l.next) > 0 && !now.Before(l.next[0].Begin()) {
			next := l.next[0]
			next.next, next.renew = l.next[1:], l.renew
			l = next
		}
		out.leaves[key] = l
	}
	return out
}

// Ensure issues the certificates of reqs that are missing, that differ from what is asked for,
// or whose time is over, and says which and why, in the order of reqs. All others keep
// their bytes. Those on hosts get the ones that will follow them, see Leaf.Next. It drops nothing, see Prune. On an
// error s is as it was.
func (s *Secrets) Ensure(reqs []Request, now time.Time, rand io.Reader) (changed []Change, err error) {
	next := s.At(now)
	todo, changes, err := next.due(reqs, now)
	if err != nil {
		return nil, err
	}
	leaves, err := next.issueAll(todo, func(int) time.Time { return now }, rand)
	if err != nil {
		return nil, err
	}
	for _, l := range leaves {
		next.leaves[leafKey{l.Host, l.Name}] = l
	}
	if err := next.stock(reqs, rand); err != nil {
		return nil, err
	}
	s.leaves = next.leaves
	return changes, nil
}

// stock issues the certificates that follow those in use. Near the end of an authority there are none, since they would
// not live longer.
func (s *Secrets) stock(reqs []Request, rand io.Reader) error {
	for {
		var todo []Request
		var begins []time.Time
		for _, r := range reqs {
			l := s.leaves[leafKey{r.Host, r.Name}]
			if r.Host == "" || len(l.next) >= r.Successors || s.Signer(r.CA).Lost() {
				continue
			}
			last := l.last()
			if begin := renewalOf(r, last); leafEnd(s.Signer(r.CA), r.life(), begin).After(last.NotAfter()) {
				todo, begins = append(todo, r), append(begins, begin)
			}
		}
		if len(todo) == 0 {
			return nil
		}
		leaves, err := s.issueAll(todo, func(i int) time.Time { return begins[i] }, rand)
		if err != nil {
			return err
		}
		for _, next := range leaves {
			key := leafKey{next.Host, next.Name}
			l := s.leaves[key]
			l.next = append(slices.Clone(l.next), next)
			s.leaves[key] = l
		}
	}
}

// issueAll signs on all processors; the result has the order of reqs. Each certificate begins at its own time.
func (s *Secrets) issueAll(reqs []Request, begin func(i int) time.Time, rand io.Reader) ([]Leaf, error) {
	serials := make([]*big.Int, len(reqs))
	for i := range reqs {
		serial, err := newSerial(rand)
		if err != nil {
			return nil, fmt.Errorf("cannot read random data for certificate serial numbers: %w", err)
		}
		serials[i] = serial
	}
	leaves := make([]Leaf, len(reqs))
	rand = &sharedReader{r: rand}
	err := fanout.Compute(reqs, func(i int, r Request) error {
		leaf, err := issue(r, s.issuer(r.CA), serials[i], r.life(), begin(i), rand)
		if err != nil {
			return fmt.Errorf("cannot issue %s: %w", r.title(), err)
		}
		leaves[i] = leaf
		return nil
	})
	if away, ok := errors.AsType[*RemoteError](err); ok {
		err = away // once, and not for each certificate
	}
	return leaves, err
}

// sharedReader lets several goroutines read from one source of randomness.
type sharedReader struct {
	mu sync.Mutex
	r  io.Reader
}

func (s *sharedReader) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.r.Read(p)
}

// Sign issues one certificate that lives for life and is not kept in s: for a person's kubeconfig. While an authority is
// replaced the new one signs where the former one's key cannot be reached any more, and where people were told: what they get
// then is to outlive the former one.
func (s *Secrets) Sign(r Request, life time.Duration, now time.Time, rand io.Reader) (Leaf, error) {
	if life <= 0 {
		return Leaf{}, fmt.Errorf("the certificate lifetime (--ttl) must be greater than zero, got %s", life)
	}
	if err := s.checkAll([]Request{r}, now); err != nil {
		return Leaf{}, err
	}
	serial, err := newSerial(rand)
	if err != nil {
		return Leaf{}, fmt.Errorf("cannot generate serial number: %w", err)
	}
	ca := s.Signer(r.CA)
	if next := s.authorities[r.CA].next; len(next) > 0 && (ca.key == nil || ca.Name == ClusterCA && s.Announced()) {
		ca = next[0] // who can be reached is trusted, too
	}
	leaf, err := issue(r, ca, serial, life, now, rand)
	if err != nil {
		return Leaf{}, fmt.Errorf("cannot issue %s: %w", r.title(), err)
	}
	return leaf, nil
}

// Prune drops the certificates that are not in reqs, which must be the whole table, and says
// which: those of hosts that are gone.
func (s *Secrets) Prune(reqs []Request) []Change {
	asked := make(map[leafKey]bool, len(reqs))
	for _, r := range reqs {
		asked[leafKey{r.Host, r.Name}] = true
	}
	var changes []Change
	for _, key := range s.sortedKeys() {
		if !asked[key] {
			delete(s.leaves, key)
			changes = append(changes, Change{Host: key.host, Name: key.name, Action: Drop, Reason: "no longer required"})
		}
	}
	return changes
}

func (s *Secrets) sortedKeys() []leafKey {
	return slices.SortedFunc(maps.Keys(s.leaves), func(a, b leafKey) int {
		return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.name, b.name))
	})
}
