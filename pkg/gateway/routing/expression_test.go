package routing

import (
	"strings"
	"testing"
)

// A short expression could need more memory than a gateway pod has.
func TestLargeRegularExpressionsAreRejected(t *testing.T) {
	t.Parallel()
	for pattern, valid := range map[string]bool{
		`(?i)^(?:/api(/|$)(.*)).*`: true, `/[a-z0-9-]{1,255}/\p{L}{1,64}/.*`: true, "(": false, "a)|(b": false,
		"(?:[a-z]{50}){20}x": false, strings.Repeat(`.{1000}`, 100): false, strings.Repeat(`\pL`, 100): false, strings.Repeat("a", 6000): false,
	} {
		e, err := CompileExpression(pattern, true)
		if (err == nil) != valid {
			t.Errorf("%.50s: %v", pattern, err)
		}
		if err == nil && e.MatchString("x/api/") {
			t.Errorf("%s matches a part of a value", pattern)
		}
	}
}
