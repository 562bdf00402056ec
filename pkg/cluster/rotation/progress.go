package rotation

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// renewedDir contains a document for each agent: the CA generation that signed its certificates.
const renewedDir = "renewed"

// RecordRenewal records that this server has signed a node's certificates.
func RecordRenewal(ctx context.Context, p config.Paths, documents *state.Store, node string) error {
	have, err := pki.ReadGeneration(p)
	if err != nil || have.Generation == 0 {
		return err
	}
	return state.Put(ctx, documents, renewedDir+"/"+node, have.Generation)
}

// Behind returns the machines, servers and agents, whose certificates are not signed by the newest
// CAs, sorted.
func Behind(ctx context.Context, documents *state.Store, machines []string) ([]string, error) {
	stored, err := state.Get[generation](ctx, documents, document)
	if err != nil {
		return nil, err
	}
	progress, err := state.Applied(ctx, documents, document)
	if err != nil {
		return nil, err
	}
	renewed, err := state.List[int](ctx, documents, renewedDir)
	if err != nil {
		return nil, err
	}
	behind := slices.DeleteFunc(progress.Behind(machines), func(name string) bool { return renewed[name] >= stored.Number })
	slices.Sort(behind)
	return slices.Compact(behind), nil
}

// tokenValidity is the time after which the kubelet has replaced a pod's service-account token.
const tokenValidity = time.Hour

// TokensRenewedAt returns the time from which on all pods have service-account tokens signed with
// the newest key.
func TokensRenewedAt(ctx context.Context, documents *state.Store) (time.Time, error) {
	stored, err := state.Get[generation](ctx, documents, document)
	return stored.Created.Add(tokenValidity), err
}
