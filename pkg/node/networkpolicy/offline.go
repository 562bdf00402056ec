package networkpolicy

import (
	"context"
	"encoding/json"
	"os"
	"slices"

	"github.com/containerd/log"
	"github.com/containerd/nri/pkg/api"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	kubetypes "k8s.io/kubernetes/pkg/kubelet/types"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// recordNamespaces stores which namespaces have policies, for a boot without a server.
func (e *Enforcer) recordNamespaces(ctx context.Context, policies networkinglisters.NetworkPolicyLister) {
	if e.in.Record == "" {
		return
	}
	all, _ := policies.List(labels.Everything()) // a lister does not fail
	namespaces := sets.New[string]()
	for _, p := range all {
		namespaces.Insert(p.Namespace)
	}
	text, _ := json.Marshal(sets.List(namespaces)) // strings can always be encoded
	if _, err := atomicfile.WriteIfChanged(e.in.Record, text, 0o600); err != nil {
		log.G(ctx).WithError(err).Warn("failed to store which namespaces have network policies")
		_ = os.Remove(e.in.Record) // an old list could admit too much
	}
}

// startsOffline reports whether a pod may start before the policies are listed: it is a static pod, and
// its namespace had none when the node last knew them.
func (e *Enforcer) startsOffline(sandbox *api.PodSandbox) bool {
	if sandbox.GetAnnotations()[kubetypes.ConfigSourceAnnotationKey] != kubetypes.FileSource {
		return false
	}
	var namespaces []string
	found, err := atomicfile.ReadJSON(e.in.Record, &namespaces)
	return err == nil && found && !slices.Contains(namespaces, sandbox.GetNamespace())
}
