package diff

import (
	"math/rand/v2"
	"strings"
	"testing"
)

func TestPlanHidesPasswordsInTheSpec(t *testing.T) {
	const id = "123e4567-e89b-12d3-a456-426614174000"
	for _, tt := range []struct{ file, text, secret string }{
		{"a.yaml", "bindPW: swordfish", "swordfish"},
		{"a.yaml", "psk: swordfish", "swordfish"},
		{"a.yaml", "snmp: {community: swordfish}", "swordfish"},
		{"a.yaml", "anything: 'Ca1#mQ2vL7px'", "mQ2vL7px"},
		{"a.yaml", `args: ["-u", "admin:swordfish"]`, "swordfish"},
		{"a.yaml", "args: [-pSwordfish1]", "Swordfish1"},
		{"a.yaml", "env: [{name: ID, value: " + id + "}]", "426614174000"},
		{"a.yaml", "url: https://example.com/ping/" + id, "426614174000"},
		{"a.conf", "ldap_default_authtok = swordfish", "swordfish"},
		{"a.service", "ExecStart=curl -u admin:swordfish https://example.com", "swordfish"},
		{"a.service", "ExecStart=curl --user admin:swordfish", "swordfish"},
		{"a.service", "ExecStartPre=curl -fsSu 'admin:swordfish'", "swordfish"},
		{"a.service", "Environment=LDAP_BINDPW=swordfish", "swordfish"},
	} {
		if got := compare(tt.file, "", tt.text); strings.Contains(got, tt.secret) || !strings.Contains(got, Hidden) {
			t.Errorf("%s:\n%s", tt.text, got)
		}
	}
}

func TestPlanShowsNamesThatAreNoPasswords(t *testing.T) {
	for _, value := range []string{
		"m7i.16xlarge", "enp0s31f6", "http2MaxStreams", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", "1h30m15s", "registry.k8s.io/pause:3.10",
		"run -u 1000:1000 -p8080:80 -port 1", "$(POD_IP):8080", "2001:db8:85a3::8a2e:370:7334", "memory.available<500Mi", "*/5 * * * *",
	} {
		if _, shown := Field("anything", "", value); shown != value {
			t.Errorf("%s is shown as %s", value, shown)
		}
	}
}

// The manual states this share.
func TestPlanHidesMostGeneratedPasswords(t *testing.T) {
	const alphabet, samples = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", 2000
	random, hidden := rand.New(rand.NewPCG(1, 2)), 0
	for range samples {
		password := make([]byte, 12)
		for i := range password {
			password[i] = alphabet[random.IntN(len(alphabet))]
		}
		if _, shown := Field("anything", "", string(password)); shown == Hidden {
			hidden++
		}
	}
	if t.Logf("%d of %d are hidden", hidden, samples); hidden < samples*8/10 {
		t.Fail()
	}
}
