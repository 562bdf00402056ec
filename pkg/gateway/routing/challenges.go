package routing

import "strings"

// OnlyChallenges reports whether the rule is that of a solver such as cert-manager's, which answers an ACME server.
func (r Rule) OnlyChallenges() bool {
	for _, m := range r.Matches {
		if m.Path == nil || !strings.Contains(m.Path.Value, "/acme-challenge/") {
			return false
		}
	}
	return len(r.Matches) > 0
}
