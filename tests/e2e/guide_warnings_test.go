//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// absentIssuer is an issuer of OpenID Connect on a port of the host on which nothing listens.
const absentIssuer = "https://127.0.0.1:9444"

// guideWarnings checks that what does not work as configured is a warning, and leaves kelp ready.
func guideWarnings(t *testing.T, s *scenario.Server) {
	const (
		file = "/var/lib/kelp/agent/static-pods/old.yaml.disabled"
		pod  = "apiVersion: v1\nkind: Pod\nmetadata: {name: old}\n" +
			"spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: 'kelp.local/busybox:v1.35.0', command: [sleep, '1000']}]}\n"
	)
	s.MustWriteFile(t, file, pod)
	s.AwaitDiagnoses(t, scenario.PodUp, "warning",
		[]string{"default-watch-cache-size in args.apiserver is ignored"},
		[]string{"cannot use the OpenID Connect issuer " + absentIssuer, "connection refused"},
		[]string{"the kubelet runs the static pod default/old-" + s.Name + " from " + file},
	)
	printPhase := "kelp kubectl get pods --field-selector=metadata.name=old-" + s.Name + " -o 'jsonpath={.items[*].status.phase}'"
	s.AwaitOutputWithin(t, scenario.PodUp, printPhase, "Running")
	s.MustShell(t, "kelp status --wait && rm "+file)
	s.AwaitNoFinding(t, "warning", file)
	s.AwaitOutputWithin(t, scenario.PodUp, printPhase, "")
}
