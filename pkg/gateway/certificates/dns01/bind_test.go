package dns01

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01/dnstest"
)

var challenge = Record{Name: "_acme-challenge.app.example.com.", Value: "ours"}

// checkError checks that an error contains a text, or is nil if that is empty.
func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Fatalf("the error is %v, want %q", err, want)
	}
}

func updating(server string) config.ACMEDNS {
	return config.ACMEDNS{Provider: config.DNSRFC2136, AuthFrom: "dns", Nameserver: server, Resolvers: []string{server}}
}

func TestUpdatesKeepOtherValues(t *testing.T) {
	t.Parallel()
	server := dnstest.Start(t, map[string]string{"example.com": "_acme-challenge.app TXT theirs", "lan.example.com": "* CNAME ns.example.com."})
	p, err := NewProvider(updating(server), dnstest.Credentials())
	checkError(t, err, "")
	checkError(t, p.Add(t.Context(), challenge), "")
	dnstest.CheckValues(t, server, challenge.Name, "ours", "theirs")
	for range 2 {
		checkError(t, p.Remove(t.Context(), challenge), "")
		dnstest.CheckValues(t, server, challenge.Name, "theirs")
	}
	below := Record{"_acme-challenge.nas.lan.example.com.", "ours"}
	checkError(t, p.Add(t.Context(), below), "")
	dnstest.CheckValues(t, server, below.Name, "ours")
	checkError(t, p.Add(t.Context(), Record{"_acme-challenge.example.org.", "ours"}), "REFUSED")
}

func TestWrongKeysAreExplained(t *testing.T) {
	t.Parallel()
	server := dnstest.Start(t, map[string]string{"example.com": ""})
	for _, c := range []struct{ key, value, want string }{
		{"secret", "", "secret kube-system/dns has no key secret"},
		{"secret", "open sesame", "not in base64"},
		{"secret", "d3Jvbmc=", "rejects the key kelp"},
		{"key-name", "other", "rejects the key other"},
		{"algorithm", "HMAC-SHA512", "rejects the key kelp"},
		{"algorithm", "hmac-md5", "the algorithm is not"},
	} {
		secret := dnstest.Credentials()
		secret[c.key] = []byte(c.value)
		p, err := NewProvider(updating(server), secret)
		if err == nil {
			err = p.Add(t.Context(), challenge)
		}
		checkError(t, err, c.want)
	}
}

func TestNamesOfRecords(t *testing.T) {
	t.Parallel()
	r := NewResolver(updating(dnstest.Start(t, map[string]string{"example.net": "first CNAME Second", "example.com": `
_acme-challenge.shop CNAME first.example.net.
*.lan                CNAME router.example.net.
_acme-challenge.lan  CNAME lan.example.net.
_acme-challenge.loop CNAME _acme-challenge.loop
_acme-challenge.odd  CNAME -a.example.net.`})))
	for host, want := range map[string]string{
		"Example.com":         "_acme-challenge.example.com.",
		"*.example.com":       "_acme-challenge.example.com.",
		"shop.example.com":    "second.example.net.",
		"nas.lan.example.com": "_acme-challenge.nas.lan.example.com.",
		"*.lan.example.com":   "lan.example.net.",
	} {
		if got, err := r.RecordName(t.Context(), host); got != want || err != nil {
			t.Errorf("%s has the record %s, want %s: %v", host, got, want, err)
		}
	}
	for host, want := range map[string]string{"loop.example.com": "form a loop", "odd.example.com": "not a valid name", "example.org": "REFUSED"} {
		_, err := r.RecordName(t.Context(), host)
		checkError(t, err, want)
	}
}

func TestPropagation(t *testing.T) {
	t.Parallel()
	current := dnstest.Start(t, map[string]string{"example.com": "_acme-challenge.app TXT ours\n TXT theirs"})
	behind := dnstest.Start(t, map[string]string{"example.com": "_acme-challenge.app TXT theirs"})
	refusing := dnstest.Start(t, map[string]string{"example.net": ""})
	port := func(server string) string {
		_, port, _ := net.SplitHostPort(server)
		return port
	}
	for name, c := range map[string]struct {
		Resolver
		want string
	}{
		"only the name server has it": {Resolver{servers: []string{behind}, port: port(current)}, ""},
		"only the primary has it":     {Resolver{servers: []string{current}, port: port(behind)}, behind + " did not have"},
		"no name server answers":      {Resolver{servers: []string{refusing, current}, port: port(refusing)}, ""},
		"nor has the resolver":        {Resolver{servers: []string{behind}, port: port(refusing)}, "the resolver did not have"},
		"one listed server lacks it":  {Resolver{servers: []string{current, behind}, chosen: true, port: port(current)}, behind + " did not have"},
	} {
		t.Log(name)
		ttl, err := c.Check(t.Context(), challenge)
		if checkError(t, err, c.want); err == nil && ttl != time.Minute {
			t.Errorf("the TTL is %s", ttl)
		}
	}
}
