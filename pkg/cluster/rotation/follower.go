package rotation

import (
	"context"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// document contains the shared keys.
	document = "cas"
	// restartDocument contains the lock for restarts.
	restartDocument = "restarting"
	// restartTimeout is the time after which other servers ignore the lock.
	restartTimeout = 2 * time.Minute
	// lockInterval is how often a start tries to get the lock.
	lockInterval = time.Second
)

// generation is the content of the document. It does not exist before the first rotation.
type generation struct {
	Number  int       `json:"number"`
	Created time.Time `json:"created"`
	Sealed  []byte    `json:"sealed"` // pki.SharedKeys as JSON, encrypted
}

// newCipher is pki.OldestSealingCipher or pki.SealingCipher.
type newCipher func(config.Paths, string) (cipher.AEAD, error)

// seal encrypts the shared keys. With pki.OldestSealingCipher, servers that missed a rotation can
// decrypt them; with pki.SealingCipher, only servers that have the newest sealing key.
func seal(p config.Paths, k pki.SharedKeys, with newCipher) (generation, error) {
	text, err := json.Marshal(k)
	if err != nil {
		return generation{}, fmt.Errorf("encode shared keys: %w", err)
	}
	aead, err := with(p, document)
	if err != nil {
		return generation{}, err
	}
	g := generation{Number: k.Generation, Created: time.Now().UTC().Truncate(time.Second)}
	g.Sealed = aead.Seal(nil, nil, text, []byte(strconv.Itoa(k.Generation)))
	return g, nil
}

func (g generation) open(p config.Paths) (k pki.SharedKeys, err error) {
	aead, err := pki.SealingCipher(p, document)
	if err != nil {
		return k, err
	}
	text, err := aead.Open(nil, nil, g.Sealed, []byte(strconv.Itoa(g.Number)))
	if err != nil {
		return k, fmt.Errorf("decrypt CA generation %d with this server's sealing keys: %w", g.Number, err)
	}
	if err := json.Unmarshal(text, &k); err != nil {
		return k, fmt.Errorf("decode shared keys: %w", err)
	}
	return k, nil
}

// Follower adopts the cluster's CAs and shared keys on this server.
type Follower struct {
	Paths     config.Paths
	Server    string // the name of this server
	Documents *state.Store
	Adopt     func(context.Context, pki.SharedKeys) error
	// Restart restarts this server. Existing connections and etcd trust a distrusted CA until then.
	Restart func()
	// Publish, if set, is called by Run after an adoption, when the server has started.
	Publish func(context.Context) error

	unpublished bool
}

// CatchUp adopts a generation that was created while this server was stopped. Other documents may be
// encrypted with its sealing key. It must have returned before Run is called.
func (f *Follower) CatchUp(ctx context.Context) error {
	for ; ctx.Err() == nil; poll.Pause(ctx, lockInterval) {
		stored, err := state.Get[generation](ctx, f.Documents, document)
		if err != nil {
			return err
		}
		have, err := pki.ReadSharedKeys(f.Paths)
		if err != nil || stored.Number <= have.Generation {
			return err
		}
		if err := f.adopt(ctx, stored, have); !errors.Is(err, state.ErrPending) {
			return err
		}
	}
	return nil
}

// Run adopts each new generation until ctx ends.
func (f *Follower) Run(ctx context.Context) error {
	return state.Watch(ctx, f.Documents, document, f.apply)
}

// apply adopts a newer generation than this server's. It never adopts an older one, because its
// keys may be compromised.
func (f *Follower) apply(ctx context.Context, stored generation) error {
	have, err := pki.ReadSharedKeys(f.Paths)
	switch {
	case err != nil:
		return err
	case stored.Number == have.Generation:
		return errors.Join(f.publish(ctx), f.releaseRestartLock(ctx))
	case stored.Number < have.Generation:
		return f.replace(ctx, have)
	}
	err = f.adopt(ctx, stored, have)
	if failed := f.publish(ctx); failed != nil {
		return failed
	}
	return err
}

func (f *Follower) publish(ctx context.Context) error {
	if !f.unpublished || f.Publish == nil {
		return nil
	}
	err := f.Publish(ctx)
	f.unpublished = err != nil
	return err
}

// adopt installs a newer generation. It returns state.ErrPending if the server has to restart.
func (f *Follower) adopt(ctx context.Context, stored generation, have pki.SharedKeys) error {
	next, err := stored.open(f.Paths)
	if err != nil {
		return fmt.Errorf("%w: if the old CAs were distrusted while this server was stopped, it has to join the cluster again", err)
	}
	restart := next.TrustsLessThan(have)
	if restart {
		if err := f.AcquireRestartLock(ctx); err != nil {
			return err
		}
	}
	if err := f.Adopt(ctx, next); err != nil {
		return err
	}
	f.unpublished = true
	log.G(ctx).WithField("revision", next.Generation).Info("adopted new CAs and re-issued certificates")
	if restart {
		log.G(ctx).Info("restarting to close connections authenticated by old CAs")
		f.Restart()
		return state.ErrPending // complete after the restart
	}
	return nil
}

// replace overwrites an older generation in the datastore, which a restored snapshot contained, and
// re-encrypts the restored data with the newest sealing key.
func (f *Follower) replace(ctx context.Context, have pki.SharedKeys) error {
	if err := state.Update(ctx, f.Documents, document, func(stored *generation) (err error) {
		if stored.Number < have.Generation {
			*stored, err = seal(f.Paths, have, pki.OldestSealingCipher)
		}
		return err
	}); err != nil {
		return err
	}
	return errors.Join(state.Reseal(ctx, f.Documents), pki.RemoveRestoredSealingKeys(f.Paths))
}

// restartLock is the content of restartDocument. Servers restart one at a time, so that etcd keeps
// its quorum.
type restartLock struct {
	Server string    `json:"server,omitempty"`
	Since  time.Time `json:"since,omitzero"`
}

// AcquireRestartLock returns state.ErrPending while another server restarts. Run releases the lock
// after the restart of this server.
func (f *Follower) AcquireRestartLock(ctx context.Context) error {
	return state.Update(ctx, f.Documents, restartDocument, func(l *restartLock) error {
		if l.Server != "" && l.Server != f.Server && time.Since(l.Since).Abs() < restartTimeout {
			return state.ErrPending
		}
		*l = restartLock{f.Server, time.Now().UTC()}
		return nil
	})
}

func (f *Follower) releaseRestartLock(ctx context.Context) error {
	if l, err := state.Get[restartLock](ctx, f.Documents, restartDocument); err != nil || l.Server != f.Server {
		return err
	}
	return state.Update(ctx, f.Documents, restartDocument, func(l *restartLock) error {
		if l.Server == f.Server {
			*l = restartLock{}
		}
		return nil
	})
}
