package rules

import (
	"strings"
	"testing"
)

func TestInformersRunWithTheContextOfTheirComponent(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if strings.HasPrefix(s.dir, "pkg/") && !s.test() && strings.Contains(s.text, ".Start(ctx.Done())") {
			t.Errorf("%s starts informers with a channel, so their component stays ready while they keep failing: use kubewatch.Group", s.path)
		}
	}
}
