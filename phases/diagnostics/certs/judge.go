package certs

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	certutil "k8s.io/client-go/util/cert"

	"clusterctl/components"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// Names of the checks in findings.
const (
	checkReached = "unreachable"
	checkFile    = "file"   // on disk
	checkUsed    = "in-use" // what a program took
	checkEnd     = "end"
	checkSigner  = "signer"
	checkNames   = "names"
	checkClock   = "clock"
	checkCommon  = "keys"  // the same on all hosts
	checkStore   = "store" // what takes the place of those in use
)

// judge compares what was seen with what should be there. It asks nobody.
type judge struct {
	Input
	present *pki.Secrets // what hosts should have by now
	report  Report
}

func (j *judge) find(host, check string, severity finding.Severity, do remedy.Steps, format string, args ...any) {
	j.report.Findings = append(j.report.Findings, finding.Finding{
		Host: host, Check: check, Severity: severity, Remedy: do, Message: fmt.Sprintf(format, args...),
	})
}

// up is what mends most of it.
func (j *judge) up() remedy.Steps {
	return remedy.Do("to fix the problem, run").Run("clusterctl", "up", j.Cluster.Spec.Path)
}

func (j *judge) rewrite() remedy.Steps {
	return remedy.Do("to rewrite the file, run").Run("clusterctl", "up", j.Cluster.Spec.Path)
}

// wrong is an error that up mends.
func (j *judge) wrong(host, check, format string, args ...any) {
	j.find(host, check, finding.SeverityError, j.up(), format, args...)
}

func (j *judge) host(name string, places []place, a answer) {
	if a.err != nil {
		j.report.unreachable = a.err
		j.find(name, checkReached, finding.SeverityError, nil, "cannot read the host's certificates: %v", a.err)
		return
	}
	var silent, invalid []string
	for _, p := range places {
		f, there := a.files[p.path]
		if p.own && f.sha256 != p.sha256 {
			j.wrong(name, checkStore, "%s is missing or outdated, so automatic certificate renewal may fail", p.path)
		}
		if p.leaf.Name == "" {
			j.authorities(name, p, f)
			continue
		}
		issued, ok := j.present.Leaf(p.leaf.Host, p.leaf.Name)
		if !ok {
			continue // it is new in the spec, and up issues it
		}
		c := Certificate{Host: name, Name: p.leaf.Name, Path: p.path}
		if there {
			c.File = j.file(name, p.path, p.leaf.CA, f, f.sha256 == p.sha256, issued)
		} else {
			j.wrong(name, checkFile, "%s is missing", p.path)
		}
		if c.File != nil && !valid(f.chain[0], j.Now.Add(a.clock)) && valid(f.chain[0], j.Now) {
			invalid = append(invalid, c.Name)
		}
		if place := components.Certificates[c.Name]; place.Port != 0 {
			h, _ := j.Cluster.Inventory.Get(name)
			c.UsedAt = place.Address(h)
			if shown := a.shown[c.Name]; shown != nil {
				c.Used = j.shown(c, p.leaf, shown, f.sha256 == p.sha256)
			} else {
				silent = append(silent, c.Name+" ("+c.UsedAt+")")
			}
		}
		j.report.Certificates = append(j.report.Certificates, c)
	}
	if len(silent) > 0 {
		j.find(name, checkUsed, finding.SeverityWarning, remedy.Do("to start any stopped components, run").Run("clusterctl", "up", j.Cluster.Spec.Path),
			"cannot check the serving certificates of these unreachable endpoints: %s", strings.Join(silent, ", "))
	}
	if len(invalid) > 0 {
		now := j.Now.Add(a.clock).UTC().Format(time.DateTime)
		j.find(name, checkClock, finding.SeverityError,
			remedy.Do("enable time synchronization").Run("timedatectl", "set-ntp", "true"),
			"the host's clock reads %s, which is outside the validity period of these certificates: %s", now, strings.Join(invalid, ", "))
	}
	j.drift(name)
}

func valid(c *x509.Certificate, at time.Time) bool {
	return !at.Before(c.NotBefore) && at.Before(c.NotAfter)
}

// file judges a certificate on a disk, of which the whole file may be as it should be; nil when there is none that
// can be read.
func (j *judge) file(host, path string, authority pki.Authority, f file, whole bool, issued pki.Leaf) *Seen {
	if f.err != nil || len(f.chain) == 0 {
		j.wrong(host, checkFile, "%s contains no readable certificate", path)
		return nil
	}
	same, known := serial(f.chain[0]) == issued.Serial(), slices.Contains(keyDigests(issued), f.key)
	switch {
	case !whole && same != known:
		j.find(host, checkFile, finding.SeverityError, j.rewrite(), "the certificate and private key in %s do not match", path)
	case !same && j.waits(f.chain[0], issued):
		if valid(f.chain[0], j.Now) { // else its end says more
			j.find(host, checkFile, finding.SeverityWarning, j.up(), "%s was due for automatic renewal on %s but was not renewed",
				path, issued.Begin().UTC().Format(time.DateOnly))
		}
	case !same:
		j.wrong(host, checkFile, "%s does not contain the most recently issued certificate", path)
	}
	if f.trusts != nil && !slices.EqualFunc(f.trusts, j.trusted(pki.ClusterCA), (*x509.Certificate).Equal) {
		j.find(host, checkSigner, finding.SeverityError, j.rewrite(), "the CA bundle in %s does not match the cluster's CAs", path)
	}
	return j.seen(host, "in "+path, authority, f.chain[0])
}

// waits reports whether a certificate is still the one that issued has followed.
func (j *judge) waits(cert *x509.Certificate, issued pki.Leaf) bool {
	former, _ := j.Stored.Leaf(issued.Host, issued.Name)
	return serial(cert) == former.Serial()
}

// keyDigests are those of a private key as PEM files and as kubeconfigs have it.
func keyDigests(l pki.Leaf) []string {
	text := l.KeyPEM.Reveal()
	var out []string
	for _, form := range [][]byte{text, append([]byte(base64.StdEncoding.EncodeToString(text)), '\n')} {
		sum := sha256.Sum256(form)
		out = append(out, hex.EncodeToString(sum[:]))
	}
	return out
}

func serial(c *x509.Certificate) string { return c.SerialNumber.Text(16) }

// shown judges what a program shows. That is its file's certificate, or one of before a renewal.
func (j *judge) shown(c Certificate, of pki.Request, cert *x509.Certificate, whole bool) *Seen {
	if c.File != nil && serial(cert) == c.File.Serial {
		return c.File
	}
	if whole { // else up puts the file right first: a program that starts now would read what is wrong, or end
		j.find(c.Host, checkUsed, finding.SeverityError, remedy.Do("on the host, as root").Run("systemctl", "restart", of.Readers[0]),
			"the %s certificate served at %s differs from the one in %s", c.Name, c.UsedAt, c.Path)
	}
	return j.seen(c.Host, "of "+c.Name+" at "+c.UsedAt, of.CA, cert)
}

// seen judges who signed a certificate and when it ends, with all that it stands on.
func (j *judge) seen(host, where string, authority pki.Authority, cert *x509.Certificate) *Seen {
	out := &Seen{Serial: serial(cert), End: cert.NotAfter}
	signers := j.trusted(authority)
	i := slices.IndexFunc(signers, func(ca *x509.Certificate) bool { return cert.CheckSignatureFrom(ca) == nil })
	switch {
	case i < 0:
		j.wrong(host, checkSigner, "the certificate %s was not signed by the %s", where, authority.Title())
	case signers[i].NotAfter.Before(out.End):
		out.End = signers[i].NotAfter
	}
	j.end(host, "the certificate "+where, j.up(), out.End)
	return out
}

func (j *judge) end(host, what string, do remedy.Steps, end time.Time) {
	switch left := end.Sub(j.Now); {
	case left <= 0:
		j.find(host, checkEnd, finding.SeverityError, do, "%s expired on %s", what, end.UTC().Format(time.DateOnly))
	case left <= j.Warn:
		if len(do) > 0 {
			do = remedy.Do("to renew now").Run("clusterctl", "certs", "rotate", j.Cluster.Spec.Path)
		}
		j.find(host, checkEnd, finding.SeverityWarning, do, "%s expires on %s", what, end.UTC().Format(time.DateOnly))
	}
}

// trusted are the authority's generations that the cluster trusts.
func (j *judge) trusted(authority pki.Authority) []*x509.Certificate {
	out, err := certutil.ParseCertsPEM(j.Stored.Trusted(authority))
	if err != nil {
		return nil // cannot be: the stored form was read
	}
	return out
}

// authorities judges the certificates in a trust file.
func (j *judge) authorities(host string, p place, f file) {
	for _, ca := range f.chain {
		name := ca.Subject.CommonName
		j.report.Certificates = append(j.report.Certificates, Certificate{
			Host: host, Name: name, Path: p.path, File: &Seen{Serial: serial(ca), End: ca.NotAfter},
		})
		j.end(host, "CA "+name+" in "+p.path, nil, ca.NotAfter)
	}
}

// drift tells what the spec wants of certificates that they do not have.
func (j *judge) drift(host string) {
	for _, c := range j.Wanted {
		if c.Host != host || c.Action != pki.Reissue {
			continue
		}
		var lacks []string
		for _, d := range c.Detail {
			if name, more := strings.CutPrefix(d, "+"); more {
				lacks = append(lacks, name)
			}
		}
		switch {
		case len(lacks) > 0:
			j.wrong(host, checkNames, "the %s certificate is missing names that the spec requires: %s",
				c.Name, strings.Join(lacks, ", "))
		case len(c.Detail) == 0:
			j.find(host, checkNames, finding.SeverityWarning, remedy.Do("to reissue the certificate, run").Run("clusterctl", "up", j.Cluster.Spec.Path),
				"the %s certificate needs to be reissued: %s", c.Name, c.Reason)
		}
	}
}

// common compares files that several hosts must have in common, with each other and with the state.
func (j *judge) common(places map[string][]place, answers []answer) {
	type content struct{ path, sha256 string }
	var order []content
	hosts, wanted, asked := map[content][]string{}, map[string]string{}, map[string]int{}
	for i, h := range j.Cluster.Awake(j.Cluster.Inventory.Hosts) {
		for _, p := range places[h.Name] {
			if p.leaf.Name != "" || p.own || answers[i].err != nil {
				continue
			}
			c := content{p.path, answers[i].files[p.path].sha256}
			if hosts[c] == nil {
				order = append(order, c)
			}
			hosts[c] = append(hosts[c], h.Name)
			wanted[p.path] = p.sha256
			asked[p.path]++
		}
	}
	for _, c := range order {
		names := hosts[c]
		j.report.Common = append(j.report.Common, Common{Path: c.path, SHA256: c.sha256, Hosts: names})
		switch {
		case c.sha256 == wanted[c.path]:
		case c.sha256 != "" && len(names) == asked[c.path]:
			j.find("", checkCommon, finding.SeverityError, remedy.Do("review the changes before \"up\" overwrites this file").Run("clusterctl", "plan", j.Cluster.Spec.Path),
				"%s on the hosts does not match your spec and clusterctl's saved state", c.path)
		default:
			for _, name := range names {
				text := "%s does not have the expected content"
				if c.sha256 == "" {
					text = "%s is missing"
				}
				j.find(name, checkCommon, finding.SeverityError,
					remedy.Do("restore the correct file").Run("clusterctl", "up", j.Cluster.Spec.Path), text, c.path)
			}
		}
	}
}

// kubeconfig judges the administrator's on this machine, which commands use as it is.
func (j *judge) kubeconfig() error {
	issued, ok := j.Stored.Leaf("", pki.Admin)
	f, there, err := readKubeconfig(j.Kubeconfig)
	if err != nil || !ok || !there {
		return err
	}
	c := Certificate{Name: pki.Admin, Path: j.Kubeconfig, File: j.file("", j.Kubeconfig, pki.ClusterCA, f, false, issued)}
	j.report.Certificates = append(j.report.Certificates, c)
	return nil
}
