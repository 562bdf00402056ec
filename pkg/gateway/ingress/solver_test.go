package ingress

import "testing"

func TestAllowListOfCertManagerIsNoProblem(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]int{"0.0.0.0/0,::/0": 0, "10.0.0.0/8": 1} {
		a := annotations{all: map[string]string{nginxPrefix + "whitelist-source-range": list}}
		if a.dropForeign(class{name: traefikClass}); len(a.problems) != want {
			t.Errorf("%s has the problems %q, want %d", list, a.problems, want)
		}
	}
}
