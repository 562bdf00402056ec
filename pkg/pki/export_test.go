package pki

import (
	"crypto/x509"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func TestExportedKubeconfigOfUser(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	before := tree(t, e.cfg.DataDir)
	text, err := e.Export(Export{Address: "kelp.example.com:6443", User: "alice", Groups: []string{"dev", "ops"}, Validity: 8 * time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	c, err := clientcmd.Load(text)
	if err != nil {
		t.Fatal(err)
	}
	hash, err := ClusterHash(e.cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	cluster := "node-1-" + hash[:6]
	if at := c.Contexts[c.CurrentContext]; c.CurrentContext != "alice@"+cluster || at.Cluster != cluster || c.Clusters[cluster].Server != "https://kelp.example.com:6443" {
		t.Errorf("context %q is %+v", c.CurrentContext, at)
	}
	chain, err := ParseChain(c.AuthInfos["alice@"+cluster].ClientCertificateData)
	if err != nil {
		t.Fatal(err)
	}
	found, err := Read(e.table)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(found[ClientCA].Chain[0])
	if _, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}); err != nil {
		t.Error(err)
	}
	left := time.Until(chain[0].NotAfter)
	if s := chain[0].Subject; s.CommonName != "alice" || !slices.Equal(s.Organization, []string{"dev", "ops"}) || left > 8*time.Hour || left < 7*time.Hour {
		t.Errorf("the certificate is for %s, for %s", s, left)
	}
	for path, text := range tree(t, e.cfg.DataDir) {
		if before[path] != text {
			t.Errorf("%s has changed", path)
		}
	}
}

func TestExportedKubeconfigOfAdministrator(t *testing.T) {
	t.Parallel()
	e, other := testEngine(t), testEngine(t)
	ensure(t, e)
	ensure(t, other)
	var names []string
	for _, e := range []*Engine{e, other} {
		later := time.Now().Add(leafValidity / 2)
		e.now = func() time.Time { return later }
		text, err := e.Export(Export{Address: "192.0.2.10:6443"})
		if err != nil {
			t.Fatal(err)
		}
		c, err := clientcmd.Load(text)
		if err != nil {
			t.Fatal(err)
		}
		chain, err := ParseChain(c.AuthInfos[c.CurrentContext].ClientCertificateData)
		if err != nil {
			t.Fatal(err)
		}
		if left := chain[0].NotAfter.Sub(later); chain[0].Subject.String() != "CN=system:admin,O=system:masters" || left < 364*24*time.Hour {
			t.Errorf("the certificate is for %s, for %s", chain[0].Subject, left)
		}
		names = append(names, c.CurrentContext)
	}
	if names[0] == names[1] || !strings.HasPrefix(names[0], "admin@node-1-") {
		t.Errorf("two clusters have the contexts %q", names)
	}
}

func TestExportRejectsAddressThatCertificateLacks(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	ensure(t, e)
	for address, valid := range map[string]bool{
		"kelp.example.com:6443": true, "203.0.113.7:443": true, "node-1:6443": true,
		"other.example.com:6443": false, "198.51.100.1:6443": false, "[2001:db8::1]:6443": false,
	} {
		_, err := e.Export(Export{Address: address})
		if valid && err != nil || !valid && (!strings.Contains(hint.Of(err), "api.tlsSANs") || !strings.Contains(err.Error(), "kelp.example.com")) {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestExternalAddress(t *testing.T) {
	t.Parallel()
	address := netip.MustParseAddr
	for want, change := range map[string]func(*config.Config){
		"kelp.example.com:6443": func(*config.Config) {},
		"203.0.113.7:6443":      func(c *config.Config) { c.API.TLSSANs = []string{"*.example.com", "203.0.113.7"} },
		"198.51.100.2:6443": func(c *config.Config) {
			c.API.TLSSANs, c.Node.ExternalIPs = nil, []netip.Addr{address("198.51.100.2")}
		},
		"192.0.2.10:7443":    func(c *config.Config) { c.API.TLSSANs, c.API.HTTPSPort = nil, 7443 },
		"[2001:db8::1]:6443": func(c *config.Config) { c.API.TLSSANs, c.API.AdvertiseAddress = nil, address("2001:db8::1") },
	} {
		cfg := testConfig(t.TempDir())
		change(&cfg)
		if got := ExternalAddress(cfg); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestGroupCanReadAdminKubeconfig(t *testing.T) {
	t.Parallel()
	e := testEngine(t)
	mode := func(group string) os.FileMode {
		t.Helper()
		e.cfg.Kubeconfig.Group = group
		ensure(t, e)
		info, err := os.Stat(e.cfg.Kubeconfig.Path)
		if err != nil {
			t.Fatal(err)
		}
		return info.Mode().Perm()
	}
	own := strconv.Itoa(os.Getgid())
	for _, c := range []struct {
		group string
		want  os.FileMode
	}{{"", 0o600}, {own, 0o640}, {"no-such-group", 0o600}, {own, 0o640}, {"", 0o600}} {
		if got := mode(c.group); got != c.want {
			t.Errorf("with the group %q: mode %o, want %o", c.group, got, c.want)
		}
	}
}
