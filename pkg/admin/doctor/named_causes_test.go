package doctor

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
)

func TestProtocolAndArchitectureAreNamed(t *testing.T) {
	t.Parallel()
	fault{func(e *observe.Evidence) {
		a := addBroker(e)
		udp := podsockets.Listening{UDP: []netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:1883")}}
		for uid := range e.Sockets {
			e.Sockets[uid] = observe.PodSockets{Seen: true, Listening: udp}
		}
		a.removeSite()
	}, issue.Warning, []string{"listens on 1883/UDP, and the Service uses TCP", "set protocol: UDP"}}.check(t, "UDP")
	fault{func(e *observe.Evidence) {
		e.Cluster.Nodes[0].Status.NodeInfo.Architecture = "arm64"
		e.Cluster.Pods = []corev1.Pod{waitingPod("web", "ErrImagePull", "no match for platform in manifest: not found")}
	}, issue.Problem, []string{"exists, but not for the architecture arm64 of node main", "nodeSelector"}}.check(t, "platform")
}

// The texts are those of crun 1.21.
func TestProgramThatCrunCannotRunIsNotExecutable(t *testing.T) {
	t.Parallel()
	for _, message := range []string{"the path `/s/alive.sh -p secret` exists but it is not executable", "cannot open `/s/alive.sh -p secret`: Permission denied"} {
		if workloads.ExecFault(message) != workloads.NotExecutable || strings.Contains(printable.Redact(message), "secret") {
			t.Errorf("%s: got %q and %q", message, workloads.ExecFault(message), printable.Redact(message))
		}
	}
}
