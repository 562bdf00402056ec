package traefik

import (
	"strings"
	"testing"
)

func TestInvalidRulesAreRejected(t *testing.T) {
	t.Parallel()
	for _, rule := range []string{
		"", "Host", "Host()", "Host(a)", "Host(`a b`)", "Path(`a`)", "Header(`a`)", "PathRegexp(`(`)", "ClientIP(`a`)", "HostSNI(`a`)", "Host(`a`) + Host(`b`)", "-Host(`a`)",
		strings.Repeat("(Path(`/a`) || Path(`/b`)) && ", 10) + "Host(`a`)",
	} {
		if got, err := ParseRule(rule); err == nil || len(got) > 0 {
			t.Errorf("%s is accepted as %+v", rule, got)
		}
	}
}

// A rule without alternatives would be ignored without an event.
func FuzzRule(f *testing.F) {
	f.Add("Host(`a.test`, `*.b.test`) && !(PathPrefix(`/{a:[0-9]+}`) || Query(`a=b`))")
	f.Fuzz(func(t *testing.T, rule string) {
		if got, err := ParseRule(rule); (err == nil) != (len(got) > 0) {
			t.Errorf("%d alternatives, %v", len(got), err)
		}
	})
}
