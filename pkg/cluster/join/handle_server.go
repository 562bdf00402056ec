package join

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	kelp "github.com/kelp-project/kelp/pkg/version"
)

// maxSkew is by how many minor versions the API servers of a cluster may differ, as upstream
// supports it.
const maxSkew = 1

// addServer registers another server and returns the keys that all servers share.
func (s *Server) addServer(ctx context.Context, r request) (any, error) {
	if r.identity.token.Role != token.Server {
		return nil, &httpError{status: http.StatusForbidden, text: r.identity.String() + " cannot add a server: use a server token, such as the one in server/token below a server's data directory"}
	}
	var want ServerRequest
	if err := json.NewDecoder(r.Body).Decode(&want); err != nil {
		return nil, &httpError{status: http.StatusBadRequest, text: "decode request: " + err.Error()}
	}
	if err := checkSkew(kelp.KubernetesVersion, want.Kubernetes); err != nil {
		return nil, &httpError{status: http.StatusForbidden, text: err.Error()}
	}
	machine, err := s.registration(ctx, r, registry.Request{Name: want.Name, Role: registry.Server, Addresses: want.IPs}, want.Request)
	if err != nil {
		return nil, err
	}
	if err := s.makeRoom(ctx, r, machine, want.ProviderID); err != nil { // the server registers the ID at its start
		return nil, err
	}
	if err := registry.MayRegister(ctx, s.opts.Documents, machine, s.now()); err != nil {
		return nil, rejectedToHTTP(err)
	}
	if err := s.opts.AddServer(ctx); err != nil {
		return nil, rejectedToHTTP(err)
	}
	if err := registry.Register(ctx, s.opts.Documents, machine, s.now()); err != nil {
		return nil, rejectedToHTTP(err)
	}
	sealed, err := bundle.Seal(s.cfg.Paths(), r.identity.secret, want.Salt)
	if err != nil {
		return nil, err
	}
	if err := s.useToken(ctx, r); err != nil {
		return nil, err
	}
	current, err := fencing.Current(s.cfg.Paths())
	if err != nil {
		return nil, err
	}
	return ServerResponse{Sealed: sealed, Epoch: current}, nil
}

// checkSkew returns an error if the Kubernetes versions of two servers differ too much.
func checkSkew(own, other string) error {
	if own == other {
		return nil
	}
	a, err := version.ParseGeneric(own)
	if err != nil {
		return fmt.Errorf("parse Kubernetes version %q of this server: %w", own, err)
	}
	b, err := version.ParseGeneric(other)
	if err != nil {
		return fmt.Errorf("parse Kubernetes version %q of the joining server: %w", other, err)
	}
	skew := int(a.Minor()) - int(b.Minor())
	if a.Major() != b.Major() || skew > maxSkew || -skew > maxSkew {
		return fmt.Errorf("the joining server has Kubernetes %s and the cluster %s: install a version that differs by at most one minor version", other, own)
	}
	return nil
}
