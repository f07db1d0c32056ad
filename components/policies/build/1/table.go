package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/nftables"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/knftables"
)

const tableName = "clusterctl-policies"

// table is the program's table in the kernel, which stays when the program ends. Every change is one transaction with
// what differs, and a packet meets the rules from before it or those from after it.
type table struct {
	nft     knftables.Interface
	have    *ruleset // what the kernel has; nil: not known
	emptied []string // chains that nothing leads to any more
}

// apply makes want the content of the table. After an error the next call looks at the kernel first.
func (t *table) apply(ctx context.Context, want ruleset) error {
	if _, err := dropped(); err != nil && t.have != nil {
		klog.ErrorS(err, "Recreating the rules")
		t.have = nil
	}
	err := t.change(ctx, want)
	if err != nil {
		t.have = nil
	}
	return err
}

func (t *table) change(ctx context.Context, want ruleset) error {
	if t.have == nil {
		if err := t.read(ctx); err != nil {
			return fmt.Errorf("cannot read from nftables: %w", err)
		}
	}
	if want.chains[sourceHook] != nil {
		if err := filterBridgedIPv6(); err != nil {
			klog.ErrorS(err, "Cannot enable filtering of IPv6 traffic between the pods of this host")
		}
	}
	t.sweep(ctx, want)
	tx := t.nft.NewTransaction()
	emptied := difference(tx, *t.have, want)
	if tx.NumOperations() > 0 {
		if err := t.nft.Run(ctx, tx); err != nil {
			return fmt.Errorf("cannot write to nftables: %w", err)
		}
	}
	t.have, t.emptied = &want, append(t.emptied, emptied...)
	return nil
}

// read learns the names of all chains, sets and maps, and the elements of maps. What chains and sets have is not asked:
// the next change writes it again.
func (t *table) read(ctx context.Context) (err error) {
	if t.nft, err = knftables.New(knftables.InetFamily, tableName); err != nil {
		return err
	}
	tx := t.nft.NewTransaction()
	tx.Add(&knftables.Table{})
	tx.Add(&knftables.Counter{Name: ingress.counter()})
	tx.Add(&knftables.Counter{Name: egress.counter()})
	if err := t.nft.Run(ctx, tx); err != nil {
		return err
	}
	names, err := t.nft.ListAll(ctx)
	if err != nil {
		return err
	}
	have := ruleset{chains: map[string][]rule{}, sets: map[string]*set{}}
	for _, name := range names["chain"] {
		have.chains[name] = nil
	}
	for _, name := range names["set"] {
		have.sets[name] = &set{name: name}
	}
	for _, name := range names["map"] {
		elements, err := t.nft.ListElements(ctx, "map", name)
		if err != nil {
			return err
		}
		have.sets[name] = newSet(name, verdicts, "")
		for _, e := range elements {
			have.sets[name].elements[e.Key[0]] = e.Value[0]
		}
	}
	t.have, t.emptied = &have, nil
	return nil
}

// sweep deletes the chains that former changes have emptied. Before Linux 6.2 these could not do that themselves: a
// chain counts as used for a moment after the last element that led to it (kube-proxy's nftables proxier, staleChains).
func (t *table) sweep(ctx context.Context, want ruleset) {
	tx := t.nft.NewTransaction()
	for _, name := range t.emptied {
		if want.chains[name] == nil {
			tx.Delete(&knftables.Chain{Name: name})
		}
	}
	if tx.NumOperations() == 0 || t.nft.Run(ctx, tx) == nil {
		t.emptied = nil
	}
}

// difference adds to a transaction what makes want of have. It returns the chains that it empties.
func difference(tx *knftables.Transaction, have, want ruleset) (emptied []string) {
	for name, s := range want.sets {
		if have.sets[name] == nil {
			tx.Add(s.object())
		}
	}
	for name, rules := range want.chains {
		if !slices.Equal(have.chains[name], rules) {
			replace(tx, name, rules)
		}
	}
	for name, s := range want.sets {
		s.fill(tx, have.sets[name])
	}
	for name := range have.chains {
		if want.chains[name] == nil {
			tx.Flush(&knftables.Chain{Name: name})
			emptied = append(emptied, name)
		}
	}
	for name, s := range have.sets {
		if want.sets[name] == nil {
			tx.Delete(s.object())
		}
	}
	return emptied
}

func replace(tx *knftables.Transaction, name string, rules []rule) {
	chain := &knftables.Chain{Name: name}
	if name == hook {
		chain.Type, chain.Hook = ptr.To(knftables.FilterType), ptr.To(knftables.PostroutingHook)
		chain.Priority = ptr.To(knftables.SNATPriority + "-5")
	}
	if name == sourceHook {
		chain.Type, chain.Hook = ptr.To(knftables.FilterType), ptr.To(knftables.PreroutingHook)
		chain.Priority = ptr.To(knftables.DNATPriority + "-5")
	}
	tx.Add(chain)
	tx.Flush(chain)
	for _, r := range rules {
		tx.Add(&knftables.Rule{Chain: name, Rule: r.text, Comment: clip(r.comment)})
	}
}

// fill has a set that is there, if it is, get the elements of s.
func (s *set) fill(tx *knftables.Transaction, there *set) {
	var have map[string]string
	if there != nil {
		have = there.elements
		if have == nil {
			tx.Flush(s.object())
		}
	}
	for key, old := range have {
		if verdict, ok := s.elements[key]; !ok || verdict != old {
			tx.Delete(s.element(key, old))
		}
	}
	for key, verdict := range s.elements {
		if old, ok := have[key]; !ok || verdict != old {
			tx.Add(s.element(key, verdict))
		}
	}
}

func (s *set) isMap() bool { return strings.HasSuffix(s.kind, verdicts) }

func (s *set) object() knftables.Object {
	if s.isMap() {
		return &knftables.Map{Name: s.name, Type: s.kind, Comment: clip(s.comment)}
	}
	return &knftables.Set{Name: s.name, Type: s.kind, Comment: clip(s.comment)}
}

func (s *set) element(key, verdict string) *knftables.Element {
	if s.isMap() {
		return &knftables.Element{Map: s.name, Key: []string{key}, Value: []string{verdict}}
	}
	return &knftables.Element{Set: s.name, Key: []string{key}}
}

// clip returns a comment of a length that nft takes; nil for none.
func clip(comment string) *string {
	if comment == "" {
		return nil
	}
	if len(comment) > knftables.CommentLengthMax {
		comment = comment[:knftables.CommentLengthMax-3] + "..."
	}
	return &comment
}

// dropped returns how many packets each direction's counter has. The kernel is asked without nft, which would read all
// elements of all sets first.
func dropped() (map[string]uint64, error) {
	connection, err := nftables.New()
	if err != nil {
		return nil, err
	}
	objects, err := connection.GetObjects(&nftables.Table{Name: tableName, Family: nftables.TableFamilyINet})
	if err != nil {
		return nil, err
	}
	if len(objects) == 0 {
		return nil, errors.New("the nftables table is missing")
	}
	out := map[string]uint64{}
	for _, o := range objects {
		if c, ok := o.(*nftables.CounterObj); ok {
			out[c.Name] = c.Packets
		}
	}
	return out, nil
}

// withoutPolicies leaves the rules for a guarded address; without one the table goes, where there is one.
func (t *table) withoutPolicies(ctx context.Context, guarded string) error {
	if guarded != "" {
		return t.apply(ctx, newRuleset(guarded))
	}
	if _, err := dropped(); err != nil {
		return nil
	}
	nft, err := knftables.New(knftables.InetFamily, tableName)
	if err != nil {
		return err
	}
	tx := nft.NewTransaction()
	tx.Delete(&knftables.Table{})
	return nft.Run(ctx, tx)
}
