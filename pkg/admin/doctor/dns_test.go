package doctor

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/network"
)

func TestWildcardSearchDomainIsNamed(t *testing.T) {
	t.Parallel()
	found := func(e *evidence.Evidence) {
		e.DNS.Wildcard = evidence.Wildcard{Domain: "home.test", Address: "192.0.2.99"}
	}
	fault{found, finding.Warning, []string{"192.0.2.99", "search domain home.test "}}.check(t, "wildcard")
}

func TestOutsideNamesThatFailInPodsAreReported(t *testing.T) {
	t.Parallel()
	found := network.CheckDNS(evidence.Evidence{DNS: evidence.DNS{Server: "10.43.0.10", OutsideErr: "server misbehaving"}})
	if len(found) != 1 || !strings.Contains(found[0].Text, "but pods do not") {
		t.Errorf("the findings are %+v", found)
	}
}

func TestSilentDNSServerIsNamed(t *testing.T) {
	t.Parallel()
	const dead = "192.0.2.10:53"
	fault{func(e *evidence.Evidence) { e.DNS.Silent = []string{dead} }, finding.Warning, []string{"outside the cluster", dead}}.check(t, "silent")
}
