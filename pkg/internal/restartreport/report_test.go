package restartreport

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestOnlyValidReportsOfTheRunningVersionCount(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		`{"version":"v2","needsReboot":true}`:                                                         true,
		`{"version":"v3","needsReboot":true}`:                                                         false,
		`{"version":"v2","needsReboot":true,"needsRestart":7}`:                                        false,
		`{"version":"v2","needsReboot":true,"needsRestart":["` + strings.Repeat("x", maxSize) + `"]}`: false,
		"": false,
	} {
		n := &corev1.Node{}
		n.Annotations, n.Status.NodeInfo.KubeletVersion = map[string]string{Annotation: text}, "v2"
		if r, found := Of(n); found != want || r.NeedsReboot != want {
			t.Errorf("%.60s: %+v, found %t, want %t", text, r, found, want)
		}
	}
}
