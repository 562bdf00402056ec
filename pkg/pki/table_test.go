package pki

import (
	"bytes"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

func testConfig(dir string) config.Config {
	var c config.Config
	c.DataDir = dir
	c.Node.Name = "node-1"
	c.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.10")}
	c.API.AdvertiseAddress = c.Node.IPs[0]
	c.API.HTTPSPort = 6443
	c.API.TLSSANs = []string{"kelp.example.com", "203.0.113.7"}
	c.Network.ServiceCIDRs = []netip.Prefix{netip.MustParsePrefix("10.43.0.0/16")}
	c.Network.ClusterDomain = "cluster.local"
	c.Kubeconfig.Path = dir + "/etc/kubeconfig.yaml"
	c.Kubeconfig.Mode = 0o600
	return c
}

func TestEveryCertificateHasCA(t *testing.T) {
	t.Parallel()
	table := Table(testConfig("/var/lib/kelp"))
	cas := map[string]bool{}
	for _, e := range table {
		if e.Usage == CA {
			cas[e.Name] = true
			if e.Signer != "" {
				t.Errorf("CA %s is signed by %s, but must be a root", e.Name, e.Signer)
			}
		}
	}
	for _, e := range table {
		if e.Usage != CA && !cas[e.Signer] {
			t.Errorf("%s is signed by %q, which is not a CA", e.Name, e.Signer)
		}
	}
}

func TestOnlyAdminAndKelpAreInSystemMasters(t *testing.T) {
	t.Parallel()
	var masters []string
	for _, e := range Table(testConfig("/var/lib/kelp")) {
		if slices.Contains(e.Groups, "system:masters") {
			masters = append(masters, e.Name)
		}
	}
	if want := []string{"admin", "kelp"}; !slices.Equal(masters, want) {
		t.Errorf("system:masters has %v, want %v", masters, want)
	}
}

func TestEachCASignsOneUsage(t *testing.T) {
	t.Parallel()
	// A client CA that signs serving certificates would let servers authenticate as users.
	allowed := map[string][]Usage{
		ServerCA: {Serving}, ClientCA: {Client}, KubeletCA: {Serving}, RequestHeaderCA: {Client}, EtcdCA: {Serving, Client, Peer},
	}
	for _, e := range Table(testConfig("/var/lib/kelp")) {
		if e.Usage != CA && !slices.Contains(allowed[e.Signer], e.Usage) {
			t.Errorf("%s: %s certificate signed by %s", e.Name, e.Usage, e.Signer)
		}
		if (e.Usage == Serving || e.Usage == Peer) && len(e.DNS)+len(e.IPs) == 0 {
			t.Errorf("%s serves under no name", e.Name)
		}
	}
}

func TestServerCASignsNothingForNodes(t *testing.T) {
	t.Parallel()
	table := NodeTable(testConfig("/var/lib/kelp"))
	var clients []string
	for _, e := range table {
		if e.Signer == ServerCA {
			t.Errorf("%s is signed by the CA that API clients trust", e.Name)
		}
		if e.Usage != Serving {
			clients = append(clients, e.CN)
		}
	}
	if want := []string{"system:node:node-1"}; !slices.Equal(clients, want) {
		t.Errorf("a node has the client identities %v, want %v", clients, want)
	}
}

func TestNamesAndFilesAreUnique(t *testing.T) {
	t.Parallel()
	seen := map[string]string{}
	for _, e := range Table(testConfig("/var/lib/kelp")) {
		for _, thing := range []string{e.Name, e.Files.Cert, e.Files.Key, e.Kubeconfig} {
			if thing == "" {
				continue
			}
			if other, twice := seen[thing]; twice {
				t.Errorf("%s and %s share %s", other, e.Name, thing)
			}
			seen[thing] = e.Name
		}
	}
}

func TestAPIServerCertificateNames(t *testing.T) {
	t.Parallel()
	for _, e := range Table(testConfig("/var/lib/kelp")) {
		if e.Name != APIServer {
			continue
		}
		for _, want := range []string{"kubernetes.default.svc.cluster.local", "kelp.example.com", "node-1", "localhost"} {
			if !slices.Contains(e.DNS, want) {
				t.Errorf("%s is missing in %v", want, e.DNS)
			}
		}
		for _, want := range []string{"10.43.0.1", "192.0.2.10", "203.0.113.7", "127.0.0.1", "::1"} {
			if !slices.Contains(e.IPs, netip.MustParseAddr(want)) {
				t.Errorf("%s is missing in %v", want, e.IPs)
			}
		}
	}
}

func TestDocumented(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("testdata/certificates.md.head")
	if err != nil {
		t.Fatal(err)
	}
	page := bytes.NewBuffer(text)
	for _, e := range Table(testConfig("/var/lib/kelp")) {
		subject := "CN=" + e.CN
		for _, g := range e.Groups {
			subject += ", O=" + g
		}
		names := strings.Join(append(slices.Clone(e.DNS), config.Texts(e.IPs)...), " ")
		fmt.Fprintf(page, "| %s | %s | %s | %s | %s | %s |\n", e.Name, e.Signer, subject, e.Usage, names, e.Reload)
	}
	golden.Check(t, "../../../docs/internals/certificates.md", page.Bytes())
}
