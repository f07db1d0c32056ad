package pki

import (
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"
)

func TestLeavesVerifyUnderTheirAuthorityOnly(t *testing.T) {
	for _, alg := range []Algorithm{ECDSA, RSA} {
		t.Run(string(alg), func(t *testing.T) {
			c, inv := testCluster(1, 1)
			c.Spec.PKI.Algorithm = string(alg)
			s, reqs := mustNew(t, alg), Table(c, inv, nil)
			if alg == RSA { // slow: one of each usage will do
				reqs = slices.DeleteFunc(reqs, func(r Request) bool {
					return r.Host != "cp1" || !slices.Contains([]string{EtcdPeer, APIServer, FrontProxyClient}, r.Name)
				})
			}
			mustEnsure(t, s, reqs, noon)
			for _, r := range reqs {
				l, ok := s.Leaf(r.Host, r.Name)
				if !ok {
					t.Fatalf("no %s", r.title())
				}
				for _, a := range Authorities() {
					for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
						want := a == r.CA && slices.Contains(r.Usage.extKeyUsages(), use)
						if err := verify(l, s.Signer(a), use, noon); (err == nil) != want {
							t.Errorf("%s under %s for %v: %v, want good %v", l, a, use, err, want)
						}
					}
				}
				checkProfile(t, l, s.Signer(r.CA), alg)
			}
		})
	}
}

func verify(l Leaf, ca CA, use x509.ExtKeyUsage, at time.Time) error {
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	_, err := l.cert.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{use}})
	return err
}

func checkProfile(t *testing.T, l Leaf, ca CA, alg Algorithm) {
	t.Helper()
	c := l.cert
	if c.NotAfter.After(ca.cert.NotAfter) || !c.NotBefore.Equal(noon.Add(-time.Hour)) || !c.NotAfter.Equal(noon.Add(LeafLife)) {
		t.Errorf("%s is valid from %s to %s", l, c.NotBefore, c.NotAfter)
	}
	if c.IsCA || !c.BasicConstraintsValid || c.KeyUsage != alg.keyUsage() || algorithmOf(c.PublicKey) != alg {
		t.Errorf("%s: CA %v, usage %b, key %T", l, c.IsCA, c.KeyUsage, c.PublicKey)
	}
	if len(c.SubjectKeyId) != 20 || string(c.AuthorityKeyId) != string(ca.cert.SubjectKeyId) {
		t.Errorf("%s: key ids %x %x", l, c.SubjectKeyId, c.AuthorityKeyId)
	}
	if c.SerialNumber.Sign() <= 0 || c.SerialNumber.BitLen() != 128 {
		t.Errorf("%s: serial %s", l, l.Serial())
	}
}

func TestAnAlgorithmThatIsNotKnownIsRefused(t *testing.T) {
	if _, err := New(Options{Cluster: "dev", Algorithm: "ed25519"}, noon, rand.Reader); err == nil || !strings.HasSuffix(err.Error(), `unknown key algorithm "ed25519"; use ecdsa or rsa`) {
		t.Errorf("error %v", err)
	}
}

func TestAuthorityProfile(t *testing.T) {
	s := mustNew(t, "")
	names := map[Authority]string{ClusterCA: "kubernetes", EtcdCA: "etcd-ca", FrontProxyCA: "front-proxy-ca"}
	for a, cn := range names {
		c := s.Signer(a).cert
		length := map[Authority]int{EtcdCA: 1}[a] // it signs its successor's certificate, too
		if c.Subject.CommonName != cn || !c.IsCA || c.MaxPathLen != length || c.KeyUsage != x509.KeyUsageCertSign|x509.KeyUsageCRLSign {
			t.Errorf("%s: %s CA %v path %d usage %b", a, c.Subject, c.IsCA, c.MaxPathLen, c.KeyUsage)
		}
		if !c.NotAfter.Equal(noon.AddDate(10, 0, 0)) {
			t.Errorf("%s ends %s", a, c.NotAfter)
		}
	}
}

func TestEnsureTwiceChangesNothing(t *testing.T) {
	c, inv := testCluster(3, 2)
	s, reqs := mustNew(t, ""), Table(c, inv, nil)
	if got := mustEnsure(t, s, reqs, noon); len(got) != len(reqs) || got[0].Action != Issue || got[0].Reason != "missing" {
		t.Fatalf("first: %d changes for %d requests, %v", len(got), len(reqs), got[0])
	}
	before := mustEncode(t, s)
	slices.Reverse(reqs[0].DNSNames) // order of names is no difference
	if got := mustEnsure(t, s, reqs, noon.Add(180*24*time.Hour)); len(got) != 0 {
		t.Errorf("second: %v", got)
	}
	if mustEncode(t, s) != before {
		t.Error("bytes differ")
	}
}

func TestNewSANReissuesThatLeafOnly(t *testing.T) {
	c, inv := testCluster(3, 1)
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon)
	old := s.Clone()

	c.Spec.ControlPlane.CertSANs = []string{"api2.example.test", "203.0.113.50"}
	got := mustEnsure(t, s, Table(c, inv, nil), noon)
	if len(got) != 3 {
		t.Fatalf("changes: %v", got)
	}
	for i, change := range got {
		if want := fmt.Sprintf("re-issue apiserver certificate of cp%d: SAN +2", i+1); change.String() != want {
			t.Errorf("%q, want %q", change, want)
		}
		if want := []string{"+203.0.113.50", "+api2.example.test"}; !slices.Equal(change.Detail, want) {
			t.Errorf("detail %v, want %v", change.Detail, want)
		}
	}
	for _, key := range s.sortedKeys() {
		same := string(old.leaves[key].CertPEM) == string(s.leaves[key].CertPEM)
		if same == (key.name == APIServer) {
			t.Errorf("%s of %s: same bytes %v", key.name, key.host, same)
		}
	}

	c.Spec.ControlPlane.CertSANs = nil
	got, err := s.Ensure(Table(c, inv, nil), noon, rand.Reader)
	if err != nil || len(got) != 3 || got[0].Reason != "SAN -2" {
		t.Errorf("after removal: %v %v", got, err)
	}
}

func TestChangedRequestIsReissuedWithReason(t *testing.T) {
	base := Request{
		Host: "cp1", Name: "x", CA: ClusterCA, Usage: Server, CommonName: "x", Organization: []string{"o"},
		DNSNames: []string{"a"}, IPs: []netip.Addr{netip.MustParseAddr("192.0.2.12")},
	}
	for _, tt := range []struct {
		reason string
		change func(r *Request)
	}{
		{"common name", func(r *Request) { r.CommonName = "y" }},
		{"organization", func(r *Request) { r.Organization = nil }},
		{"usage", func(r *Request) { r.Usage = Both }},
		{"its key type is ecdsa but the spec requires rsa", func(r *Request) { r.Algorithm = RSA }},
		{"not signed by the current etcd CA", func(r *Request) { r.CA = EtcdCA }},
		{"SAN +1 -1", func(r *Request) { r.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.77")} }},
		{"common name, SAN +1", func(r *Request) { r.CommonName = "z"; r.DNSNames = []string{"a", "b"} }},
	} {
		t.Run(tt.reason, func(t *testing.T) {
			s := mustNew(t, "")
			mustEnsure(t, s, []Request{base}, noon)
			r := base
			tt.change(&r)
			if got := mustEnsure(t, s, []Request{r}, noon); len(got) != 1 || got[0].Reason != tt.reason {
				t.Errorf("got %v", got)
			}
			if got := mustEnsure(t, s, []Request{r}, noon); len(got) != 0 {
				t.Errorf("again: %v", got)
			}
		})
	}
}

func TestRenewalByTime(t *testing.T) {
	const day = 24 * time.Hour
	r := []Request{{Host: "w1", Name: "x", CA: ClusterCA, Usage: Client, CommonName: "x"}}
	for _, tt := range []struct {
		after  time.Duration
		reason string
	}{
		{0, ""},
		{187 * day, ""},
		{189 * day, "renewal due since 2027-06-07"}, // the latest is 2027-08-01
		{395 * day, "expired on 2027-12-01"},
	} {
		s := mustNew(t, "")
		mustEnsure(t, s, r, noon)
		got := mustEnsure(t, s, r, noon.Add(tt.after))
		switch {
		case tt.reason == "" && len(got) == 0:
		case len(got) == 1 && got[0].Reason == tt.reason && got[0].Action == Reissue:
		default:
			t.Errorf("after %s: %v, want %q", tt.after, got, tt.reason)
		}
	}
}

func TestLeafNeverOutlivesItsAuthority(t *testing.T) {
	r := []Request{{Host: "w1", Name: "x", CA: ClusterCA, Usage: Client, CommonName: "x"}}
	s := mustNew(t, "")
	end := s.Signer(ClusterCA).NotAfter()
	mustEnsure(t, s, r, end.Add(-10*24*time.Hour))
	l, _ := s.Leaf("w1", "x")
	if !l.NotAfter().Equal(end) {
		t.Errorf("leaf ends %s, its authority %s", l.NotAfter(), end)
	}
	if got := mustEnsure(t, s, r, end.Add(-24*time.Hour)); len(got) != 0 {
		t.Errorf("renewed although it would not live longer: %v", got)
	}
	if _, err := s.Ensure(r, end, rand.Reader); err == nil || !strings.Contains(err.Error(), "the cluster CA expired on 2036-12-01") {
		t.Errorf("after the authority's end: %v", err)
	}
}

func TestBadRequestsAreRefusedTogetherAndNothingChanges(t *testing.T) {
	good := Request{Host: "w1", Name: "x", CA: ClusterCA, Usage: Client, CommonName: "x"}
	s := mustNew(t, "")
	before := mustEncode(t, s)
	_, err := s.Ensure([]Request{
		good, good,
		{Host: "w1", Name: "y", CA: "other", Usage: Client, CommonName: "x"},
		{Host: "w1", Name: "z", CA: ClusterCA, Usage: "any", CommonName: "x"},
	}, noon, rand.Reader)
	for _, want := range []string{"x certificate of w1 is requested twice", `unknown certificate authority "other"`, `usage "any"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not say %q", err, want)
		}
	}
	unsignable := good
	unsignable.Name, unsignable.DNSNames = "bad", []string{"näme.example.test"}
	if _, err := s.Ensure([]Request{good, unsignable}, noon, rand.Reader); err == nil {
		t.Error("a name that is not ASCII was signed")
	}
	if mustEncode(t, s) != before {
		t.Error("secrets changed")
	}
}

func TestRandomnessFailureIsAnError(t *testing.T) {
	broken := errors.New("broken")
	source := io.MultiReader(strings.NewReader("0123456789"), errReader{broken})
	if _, err := New(Options{Cluster: "dev"}, noon, source); !errors.Is(err, broken) {
		t.Errorf("New: %v", err)
	}
	s := mustNew(t, "")
	r := []Request{{Name: "x", CA: ClusterCA, Usage: Client, CommonName: "x"}}
	if _, err := s.Ensure(r, noon, errReader{broken}); !errors.Is(err, broken) {
		t.Errorf("Ensure: %v", err)
	}
}

type errReader struct{ err error }

func (r errReader) Read([]byte) (int, error) { return 0, r.err }

func TestPruneDropsWhatNobodyAsksForAndSaysSo(t *testing.T) {
	c, inv := testCluster(1, 2)
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon)
	c, inv = testCluster(1, 1)
	reqs := Table(c, inv, nil)
	if got := mustEnsure(t, s, reqs, noon); len(got) != 0 {
		t.Errorf("Ensure dropped: %v", got)
	}
	got := s.Prune(reqs)
	if len(got) != 2 || got[0].String() != "drop kubelet certificate of w2: no longer required" {
		t.Errorf("Prune: %v", got)
	}
	if _, ok := s.Leaf("w2", Kubelet); ok {
		t.Error("w2's kubelet certificate is still there")
	}
}

func TestSignIsNotKept(t *testing.T) {
	s := mustNew(t, "")
	r := Request{Name: "jane", CA: ClusterCA, Usage: Client, CommonName: "jane", Organization: []string{"dev"}}
	l, err := s.Sign(r, 8*time.Hour, noon, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if !l.NotAfter().Equal(noon.Add(8*time.Hour)) || l.User() != "jane" {
		t.Errorf("%s ends %s", l.User(), l.NotAfter())
	}
	if _, ok := s.Leaf("", "jane"); ok {
		t.Error("kept")
	}
	if _, err := s.Sign(r, 0, noon, rand.Reader); err == nil {
		t.Error("a lifetime of zero was accepted")
	}
}

func TestSameRandomnessGivesSameBytes(t *testing.T) {
	// Go takes keys and signatures from its own source, which only this can replace; several
	// goroutines would take turns in any order.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	c, inv := testCluster(1, 1)
	var got [2]string
	for i := range got {
		t.Run("", func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, 7)
			s := mustNew(t, "")
			mustEnsure(t, s, Table(c, inv, nil), noon)
			got[i] = mustEncode(t, s)
		})
	}
	if got[0] != got[1] {
		t.Error("two runs differ")
	}
}

// A thousand workers: table and certificates, on one processor with -cpu 1.
func BenchmarkEnsureThousandWorkers(b *testing.B) {
	c, inv := testCluster(3, 1000)
	for b.Loop() {
		b.StopTimer()
		s := mustNew(b, "")
		b.StartTimer()
		mustEnsure(b, s, Table(c, inv, nil), noon)
	}
}

func BenchmarkEnsureNothingToDo(b *testing.B) {
	c, inv := testCluster(3, 1000)
	s := mustNew(b, "")
	mustEnsure(b, s, Table(c, inv, nil), noon)
	for b.Loop() {
		mustEnsure(b, s, Table(c, inv, nil), noon)
	}
}

func BenchmarkEncodeDecode(b *testing.B) {
	c, inv := testCluster(3, 1000)
	s := mustNew(b, "")
	mustEnsure(b, s, Table(c, inv, nil), noon)
	for b.Loop() {
		if _, err := Decode([]byte(mustEncode(b, s))); err != nil {
			b.Fatal(err)
		}
	}
}

// TestRenewalDatesAreSpread: no day renews more than a few programs of many, all certificates of one are renewed together,
// and none comes later than after two thirds of its life.
func TestRenewalDatesAreSpread(t *testing.T) {
	const day = 24 * time.Hour
	c, inv := testCluster(3, 100)
	s, reqs := mustNew(t, ""), Table(c, inv, nil)
	mustEnsure(t, s, reqs, noon)
	if got := mustEnsure(t, s, reqs, noon.Add(LeafLife/2-day)); len(got) > 0 {
		t.Errorf("before half of its life: %v", got)
	}
	type unit struct{ host, program string }
	programs := map[unit]int{}
	for _, r := range reqs {
		programs[unit{r.Host, r.program()}]++
	}
	seen, most := 0, 0
	for at := noon.Add(LeafLife / 2); !at.After(noon.Add(244 * day)); at = at.Add(day) {
		renewed := map[unit]int{}
		for _, change := range mustEnsure(t, s, reqs, at) {
			i := slices.IndexFunc(reqs, func(r Request) bool { return r.Host == change.Host && r.Name == change.Name })
			renewed[unit{change.Host, reqs[i].program()}]++
		}
		for u, n := range renewed {
			if n != programs[u] {
				t.Errorf("%s: %d of %d certificates of %v are renewed", at.Format(time.DateOnly), n, programs[u], u)
			}
		}
		seen, most = seen+len(renewed), max(most, len(renewed))
	}
	if seen != len(programs) || most > len(programs)/15 {
		t.Errorf("%d of %d programs are renewed, on one day %d", seen, len(programs), most)
	}
}

// TestWhatIsInStoreTakesItsPlaceByItself: hosts put it there without us, so nothing is issued again when its time comes,
// and the next one follows.
func TestWhatIsInStoreTakesItsPlaceByItself(t *testing.T) {
	c, inv := testCluster(1, 1)
	c.Spec.PKI.Successors = 2
	s, reqs := mustNew(t, ""), Table(c, inv, []Request{ProxyClient(inv.Hosts[0])})
	reqs[len(reqs)-1].Successors = 2
	mustEnsure(t, s, reqs, noon)
	before, _ := s.Leaf("cp1", APIServer)
	for _, r := range reqs {
		l, _ := s.Leaf(r.Host, r.Name)
		if onHost := r.Name != Admin && r.Name != Tool; (len(l.Next()) == 2) != onHost {
			t.Errorf("%s: %d in store", r.title(), len(l.Next()))
		}
		last := l
		for _, next := range l.Next() {
			if age := next.Begin().Sub(last.Begin()); age < LeafLife/2 || age > LeafLife*2/3 || !slices.Equal(next.SANs(), l.SANs()) || next.Issuer() != l.Issuer() {
				t.Errorf("%s: the next one begins after %s", r.title(), age)
			}
			last = next
		}
	}
	s, err := Decode([]byte(mustEncode(t, s)))
	if err != nil {
		t.Fatal(err)
	}
	due := before.Next()[0].Begin()
	for _, step := range []struct {
		at   time.Time
		want Leaf
	}{{due.Add(-time.Second), before}, {due, before.Next()[0]}, {before.Next()[1].Begin(), before.Next()[1]}} {
		for _, change := range mustEnsure(t, s, reqs, step.at) {
			if change.Host != "" {
				t.Errorf("%s: %v", step.at, change)
			}
		}
		if got, _ := s.Leaf("cp1", APIServer); got.Serial() != step.want.Serial() || len(got.Next()) != 2 {
			t.Errorf("%s: serial %s with %d in store, want %s", step.at, got.Serial(), len(got.Next()), step.want.Serial())
		}
	}
}

// TestWhatIsInStoreGoesWithItsCertificate: a rotation, or another name, would be undone by it.
func TestWhatIsInStoreGoesWithItsCertificate(t *testing.T) {
	c, inv := testCluster(1, 0)
	c.Spec.PKI.Successors = 1
	s := mustNew(t, "")
	mustEnsure(t, s, Table(c, inv, nil), noon)
	before, _ := s.Leaf("cp1", APIServer)
	c.Spec.ControlPlane.CertSANs = []string{"api2.example.test"}
	mustEnsure(t, s, Table(c, inv, nil), noon)
	named, _ := s.Leaf("cp1", APIServer)
	if !slices.Contains(named.Next()[0].SANs(), "api2.example.test") {
		t.Errorf("the next one has %v", named.Next()[0].SANs())
	}
	if err := s.Introduce(Leaves, "", noon, rand.Reader); err != nil {
		t.Fatal(err)
	}
	mustEnsure(t, s, Table(c, inv, nil), before.Next()[0].Begin())
	if l, _ := s.Leaf("cp1", APIServer); l.Serial() == named.Next()[0].Serial() || l.Next()[0].Serial() == named.Next()[0].Serial() {
		t.Error("what was in store outlived a rotation")
	}
}
