package join

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
)

// makeRoom prepares the registration of a machine with a token. It removes what a terminated instance
// has left in its way, and rejects a provider ID that another machine has.
func (s *Server) makeRoom(ctx context.Context, r request, want registry.Request, providerID string) error {
	if err := config.CheckProviderID(providerID); err != nil {
		return &httpError{status: http.StatusBadRequest, text: err.Error()}
	}
	if want.Proof == registry.OwnCertificate {
		return nil
	}
	if s.opts.Displace != nil {
		if err := s.opts.Displace(ctx, want, providerID); err != nil {
			return rejectedToHTTP(err)
		}
	}
	if providerID == "" {
		return nil
	}
	if err := registry.MayRegister(ctx, s.opts.Documents, want, s.now()); err != nil {
		return rejectedToHTTP(err)
	}
	if err := registry.MayHaveProviderID(ctx, s.opts.Documents, want.Name, providerID, s.now()); err != nil {
		return rejectedToHTTP(err)
	}
	return s.deleteNodeOfOtherInstance(ctx, r, want, providerID)
}

// deleteNodeOfOtherInstance deletes the Node of an agent that a machine with another provider ID
// replaces, because the ID of a Node cannot change. Deleting the Node of a server would evict the new one.
func (s *Server) deleteNodeOfOtherInstance(ctx context.Context, r request, want registry.Request, providerID string) error {
	old, err := registry.Get(ctx, s.opts.Documents, want.Name)
	switch {
	case errors.Is(err, registry.ErrUnknown):
		return nil
	case err != nil || old.Role == registry.Server || old.State != registry.Evicted && slices.Contains(old.Keys, want.Key):
		return err
	}
	nodes := r.client.CoreV1().Nodes()
	node, err := nodes.Get(ctx, want.Name, metav1.GetOptions{})
	if err == nil && node.Spec.ProviderID != "" && node.Spec.ProviderID != providerID {
		err = nodes.Delete(ctx, want.Name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(node.UID))})
	}
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete node %s of the previous instance: %w", want.Name, err)
	}
	return nil
}

// setProviderID records the provider ID of a registered machine. A member with a wrong one must still
// renew its certificates, so it only gets a warning.
func (s *Server) setProviderID(ctx context.Context, name, providerID string) (warning string, err error) {
	if providerID == "" {
		return "", nil
	}
	err = registry.SetProviderID(ctx, s.opts.Documents, name, providerID, s.now())
	var rejected *registry.RejectedError
	if errors.As(err, &rejected) && !rejected.Temporary {
		return rejected.Reason, nil
	}
	return "", rejectedToHTTP(err)
}

// forgottenToken returns the ID of the ephemeral token with which a node says it has joined, if the
// registry has no record of it: a restore has brought back an older one. Otherwise it returns "".
func forgottenToken(by identity, want NodeRequest) string {
	if by.forgotten && token.IsEphemeral(want.EphemeralToken) {
		return want.EphemeralToken
	}
	return ""
}

// ephemeralToken returns the ID of this machine's token if that is ephemeral, and otherwise "".
func (m *Member) ephemeralToken() string {
	if token.IsEphemeral(m.token.ID) {
		return m.token.ID
	}
	return ""
}

// IsRemoved reports whether the servers have removed this ephemeral machine while it was unreachable. It
// joins again at its next start.
func IsRemoved(err error) bool {
	var rejected *RejectedError
	return errors.As(err, &rejected) && rejected.removed
}
