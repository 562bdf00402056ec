package doctor

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func TestWildcardSearchDomainIsNamed(t *testing.T) {
	t.Parallel()
	found := func(e *observe.Evidence) {
		e.DNS.Wildcard = observe.Wildcard{Domain: "home.test", Address: "192.0.2.99"}
	}
	fault{found, issue.Warning, []string{"192.0.2.99", "search domain home.test "}}.check(t, "wildcard")
}

func TestOutsideNamesThatFailInPodsAreReported(t *testing.T) {
	t.Parallel()
	found := network.CheckDNS(observe.Evidence{DNS: observe.DNS{Server: "10.43.0.10", OutsideErr: "server misbehaving"}})
	if len(found) != 1 || !strings.Contains(found[0].Text, "but pods do not") {
		t.Errorf("the findings are %+v", found)
	}
}

func TestSilentDNSServerIsNamed(t *testing.T) {
	t.Parallel()
	const dead = "192.0.2.10:53"
	fault{func(e *observe.Evidence) { e.DNS.Silent = []string{dead} }, issue.Warning, []string{"outside the cluster", dead}}.check(t, "silent")
}
