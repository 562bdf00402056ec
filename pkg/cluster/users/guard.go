package users

import (
	"context"
	"crypto/x509"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/pki"
)

// recheckInterval is how soon a server notices that its administrator's certificate was rotated, and needs a record.
const recheckInterval = 2 * time.Second

// Guard follows the revocations on a server, and keeps the kubeconfig of that server working.
type Guard struct {
	store   *state.Store
	pki     *pki.Engine
	server  string
	records latest.Value[records]
}

// NewGuard returns the Guard of a server. It accepts nothing until Run has read the revocations.
func NewGuard(s *state.Store, engine *pki.Engine, server string) *Guard {
	return &Guard{store: s, pki: engine, server: server}
}

// Run follows the revocations until ctx ends.
func (g *Guard) Run(ctx context.Context) error {
	changed := wakeup.New()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return state.Follow(ctx, g.store, document, func(ctx context.Context) (bool, error) {
			r, err := state.Get[records](ctx, g.store, document)
			if err == nil {
				g.records.Set(r)
				changed.Send()
			}
			return err == nil, err
		})
	})
	group.Go(func() error {
		loop := poll.Loop{Changed: changed, Warning: "failed to replace the revoked kubeconfig of the administrator"}
		return loop.RunTimed(ctx, g.replaceRevokedAdmin)
	})
	return group.Wait()
}

// replaceRevokedAdmin gives the kubeconfig of this server a new key if it is rejected. It returns when to check again.
func (g *Guard) replaceRevokedAdmin(ctx context.Context) (again time.Duration, _ error) {
	r, _, _ := g.records.Peek()
	revoked, wasRevoked := r.Revoked[pki.AdminUser]
	if !wasRevoked {
		return 0, nil
	}
	if time.Since(revoked) < pki.Backdate+time.Minute { // afterwards, new certificates need no record
		again = recheckInterval
	}
	current, err := g.pki.Certificate(pki.Admin)
	if err != nil {
		return again, err
	}
	if err := g.Check(ctx, current); err != ErrRevoked {
		return again, err
	}
	if _, _, err := g.pki.Rotate(ctx, pki.Admin); err != nil {
		return again, err
	}
	if current, err = g.pki.Certificate(pki.Admin); err != nil {
		return again, err
	}
	log.G(ctx).Info("replaced the revoked kubeconfig of the administrator")
	return again, state.Update(ctx, g.store, document, func(r *records) error {
		r.add(current, g.server, time.Now())
		return nil
	})
}

// Check returns ErrRevoked for a revoked certificate. It waits until the revocations were read. It reads them again
// before it rejects a certificate, because another server may have issued it a moment ago.
func (g *Guard) Check(ctx context.Context, c *x509.Certificate) error {
	if CheckName(c.Subject.CommonName) != nil {
		return nil
	}
	r, err := g.records.Get(ctx)
	if err != nil || r.accepts(c) {
		return err
	}
	return Check(ctx, g.store, c)
}

// IsKnownAsRevoked reports whether the last reading rejects a certificate. It never waits.
func (g *Guard) IsKnownAsRevoked(c *x509.Certificate) bool {
	r, _, _ := g.records.Peek()
	return !r.accepts(c)
}

// Changed returns a channel that is closed when Check may reject a certificate that it has accepted.
func (g *Guard) Changed() <-chan struct{} {
	_, _, next := g.records.Peek()
	return next
}
