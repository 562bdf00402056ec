package observe

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/node/networkpolicy/rejections"
)

// Refusals are the requests and connections that kelp has recently refused.
type Refusals struct {
	// Denials are those of all servers. A request can appear once for each server.
	Denials []denials.Denial
	// Rejections has what each node says, by its name.
	Rejections map[string][]rejections.Rejection
	// Errs says, by node, why it did not read its counters in time. It omits the nodes that have an older
	// release, and those that are unreachable, which have a finding of their own.
	Errs map[string]string
}

func readRefusals(ctx context.Context, e Evidence, found *Evidence) {
	var denied []denials.Denial
	var running sync.WaitGroup
	running.Go(func() { denied = observeDenials(ctx, e, e.Client) })
	found.Refusals = observeRejections(ctx, e, e.Client)
	running.Wait()
	found.Refusals.Denials = denied
}

func observeDenials(ctx context.Context, e Evidence, client objects.Client) (list []denials.Denial) {
	others, _ := try(ctx, func() (map[string]peer.Client, error) { return OtherServers(e.Config.Paths()) }) // AskMachines reports this error
	servers := slices.Collect(maps.Values(others))
	if own, err := client.OwnServer(); err == nil { // the same configuration has listed the objects
		servers = append(servers, own)
	}
	ask := func(ctx context.Context, server peer.Client) (found []denials.Denial, err error) {
		err = server.Call(ctx, http.MethodGet, denials.Path, nil, &found)
		return found, err
	}
	for _, a := range fanout.Ask(ctx, servers, trafficTimeout, ask) {
		if a.Err == nil {
			list = append(list, a.Value...)
		}
	}
	return list
}

func observeRejections(ctx context.Context, e Evidence, client objects.Client) Refusals {
	found := Refusals{Rejections: map[string][]rejections.Rejection{}, Errs: map[string]string{}}
	list, err := client.RejectionLister(e.Cluster.Nodes, int(e.Config.API.HTTPSPort))
	if err != nil { // the same configuration has listed the objects
		return found
	}
	for _, a := range fanout.Ask(ctx, nodesWithPolicies(e), trafficTimeout, list) {
		status, hasResponded := errors.AsType[*peer.StatusError](a.Err)
		switch {
		case a.Err == nil:
			found.Rejections[a.Machine] = a.Value
		case hasResponded && status.Status == http.StatusInternalServerError, errors.Is(a.Err, context.DeadlineExceeded):
			found.Errs[a.Machine] = RequestCause(a.Err.Error())
		}
	}
	return found
}

// nodesWithPolicies returns the nodes that run a pod of a namespace with NetworkPolicies.
func nodesWithPolicies(e Evidence) []string {
	if !e.EnforcesPolicies() {
		return nil
	}
	namespaces := sets.New[string]()
	for i := range e.Cluster.Policies {
		namespaces.Insert(e.Cluster.Policies[i].Namespace)
	}
	nodes := sets.New[string]()
	for i := range e.Cluster.Pods {
		if p := &e.Cluster.Pods[i]; namespaces.Has(p.Namespace) && p.Spec.NodeName != "" {
			nodes.Insert(p.Spec.NodeName)
		}
	}
	return sets.List(nodes.Difference(DownMachines(e)))
}
