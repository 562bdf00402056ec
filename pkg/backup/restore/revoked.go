package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// revocations are the differences from a snapshot that keep revoked what was revoked later.
type revocations struct {
	Revoked
	documents     documentChanges
	rotatedServer bool            // the server token
	cas           *pki.SharedKeys // newer ones, for a machine without keys
}

// planRevocations decides what stays revoked. Bundled are the keys of the snapshot, if the token has opened it.
func (h history) planRevocations(cfg config.Config, bundled bundle.Keys, opts Options, last Record) (revocations, error) {
	r := revocations{documents: documentChanges{}}
	own, err := os.ReadFile(pki.SealingFile(cfg.Paths()))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read sealing keys: %w", err)
	}
	isServer, err := bundle.Installed(cfg.Paths())
	if err != nil {
		return r, err
	}
	if !isServer {
		own = r.keepCAs(h)
	}
	var returning []string
	if opts.KeepServers { // an earlier restore took these for lost, which is no revocation
		returning = slices.DeleteFunc(slices.Clone(last.Removed), func(name string) bool { return h.saved.machines[name].Role != registry.Server })
	}
	r.keepMachines(h, cfg.Node.Name, returning)
	if err := r.keepUsers(h); err != nil {
		return r, err
	}
	err = r.keepTokens(h, slices.Concat(own, bundled.SealingKeys()))
	return r, err
}

// keepCAs chooses the newest CAs, and returns their sealing keys. A server keeps its own CAs anyway.
func (r *revocations) keepCAs(h history) (sealingKeys []byte) {
	for _, m := range h.later {
		keys, found := rotation.LaterKeys(h.saved.documents[rotation.Document], m.documents[rotation.Document], m.sealingKeys)
		if !found {
			continue
		}
		if r.cas == nil || keys.Generation > r.cas.Generation {
			r.cas, sealingKeys = &keys, keys.Sealing
		}
	}
	return sealingKeys
}

// adoptCAs makes a machine that has just got the keys of the snapshot like a server that has rotated them.
func (r *revocations) adoptCAs(ctx context.Context, cfg config.Config, bundled bundle.Keys, caHash string) (undo func() error, err error) {
	if r.cas == nil {
		return func() error { return nil }, nil
	}
	p := cfg.Paths()
	undo = func() error { return errors.Join(pki.RemoveRestoredSealingKeys(p), pki.ForgetGeneration(p)) }
	if err := pki.AddRestoredSealingKeys(p, bundled.SealingKeys()); err != nil {
		return undo, err
	}
	r.CAs = slices.Contains(r.cas.FormerHashes, caHash)
	return undo, pki.New(cfg).Adopt(ctx, *r.cas)
}

func (r *revocations) keepMachines(h history, own string, returning []string) {
	newest := map[string]registry.Machine{}
	if h.replaced != nil {
		maps.Copy(newest, h.replaced.machines)
		maps.DeleteFunc(newest, func(_ string, m registry.Machine) bool { return m.State != registry.Evicted })
	}
	for _, m := range slices.Backward(h.later) {
		maps.Copy(newest, m.machines)
	}
	for _, name := range slices.Sorted(maps.Keys(newest)) {
		saved := h.saved.machines[name]
		kept, changed := registry.KeepRevoked(saved, newest[name], name == own)
		if !changed || slices.Contains(returning, name) {
			continue
		}
		r.documents[backup.MachinesKey+name] = kept
		switch {
		case saved.Name == "", saved.State == registry.Evicted, name == own:
		case kept.State == registry.Evicted:
			r.Machines = append(r.Machines, name)
		case slices.ContainsFunc(saved.Keys, func(key string) bool { return !kept.AcceptsKey(key) }):
			r.Keys = append(r.Keys, name)
		}
	}
}

func (r *revocations) keepUsers(h history) error {
	var others []json.RawMessage
	for _, m := range h.others() {
		others = append(others, m.documents[users.Document])
	}
	content, revoked, err := users.KeepRevoked(h.saved.documents[users.Document], others)
	if len(revoked) > 0 {
		r.Users, r.documents[documentsKey+users.Document] = revoked, content
	}
	return err
}

func (r *revocations) keepTokens(h history, sealingKeys []byte) error {
	saved := h.saved.documents[token.Document]
	var others []token.Version
	var sheet json.RawMessage
	for _, m := range h.others() {
		v := token.Version{Content: m.documents[token.Document], Later: m.follows(h.saved.position), Restored: m.epoch.ID != h.saved.epoch.ID}
		_ = json.Unmarshal(m.documents[token.UndoneDocument], &v.Undone) // most clusters were never restored
		if v.Content != nil {
			others, sheet = append(others, v), m.documents[sheetDocument]
		}
	}
	if saved == nil || len(others) == 0 {
		return nil
	}
	kept, err := token.KeepRevoked(saved, others, sealingKeys)
	if err != nil {
		return err
	}
	r.Tokens, r.rotatedServer = kept.Revoked, kept.RotatedServer
	r.documents[documentsKey+token.Document] = kept.Content
	if len(kept.Undone) > 0 || h.saved.documents[token.UndoneDocument] != nil {
		r.documents[documentsKey+token.UndoneDocument] = kept.Undone
	}
	if kept.RotatedServer && sheet != nil {
		r.documents[documentsKey+sheetDocument] = sheet
	}
	return nil
}

// others returns all moments but that of the snapshot, the oldest first.
func (h history) others() []moment {
	all := slices.Clone(h.later)
	if h.replaced != nil {
		all = append(all, *h.replaced)
	}
	slices.Reverse(all)
	return all
}
