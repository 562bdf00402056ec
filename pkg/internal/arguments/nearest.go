package arguments

import (
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

// nearest returns the flag that the user most likely meant, or "". It does not suggest flags that
// the user may not set.
func (s *Set) nearest(name string, known func(string) bool) string {
	candidates := slices.AppendSeq(slices.Clone(s.suggest), maps.Keys(s.entries))
	candidates = slices.DeleteFunc(candidates, func(c string) bool { return !s.allowed(c) || !known(c) })
	slices.Sort(candidates)
	best, bestAt := "", max(2, len(name)/4)+1
	for _, c := range candidates {
		if d := nearest.Distance(name, c); d < bestAt {
			best, bestAt = c, d
		}
	}
	if best != "" {
		return best
	}
	// An incomplete name, such as audit-policy for audit-policy-file.
	for _, c := range candidates {
		if strings.HasPrefix(c, name+"-") {
			return c
		}
	}
	return ""
}

// allowed reports whether the user may set a flag.
func (s *Set) allowed(name string) bool {
	e, ok := s.entries[name]
	_, removed := s.removed[name]
	return !removed && !(ok && e.Policy == PolicyOwned)
}
