package pki

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	// checkInterval is how often Run checks the certificates on disk, which a user may change.
	checkInterval = time.Hour
	// clockInterval is how often Run checks the clock. On a machine without a hardware clock, all
	// certificates expire at the moment when NTP sets it.
	clockInterval = 15 * time.Second
)

// Engine issues and renews the certificates of a configuration.
type Engine struct {
	cfg config.Config
	now func() time.Time

	mu    sync.Mutex // held by locked
	table []Entry
}

// New returns an Engine. It neither reads nor writes files.
func New(cfg config.Config) *Engine {
	return &Engine{cfg: cfg, table: Table(cfg), now: time.Now}
}

// Ensure issues certificates that are missing, invalid or due for renewal.
func (e *Engine) Ensure(ctx context.Context) error {
	return e.change(func(found map[string]Found) error {
		plan, err := Plan(e.table, found, e.now())
		if err != nil {
			return err
		}
		return e.apply(ctx, plan, found)
	})
}

// Reissue is like Ensure, with the names and addresses of a changed configuration from now on.
func (e *Engine) Reissue(ctx context.Context, cfg config.Config) error {
	e.mu.Lock()
	e.table = Table(cfg)
	e.mu.Unlock()
	return e.Ensure(ctx)
}

// Run renews certificates when they are due, until ctx ends.
func (e *Engine) Run(ctx context.Context) error { return e.run(ctx, clockInterval) }

func (e *Engine) run(ctx context.Context, every time.Duration) error {
	// Round removes the monotonic reading, so that changes of the clock are noticed.
	checked := e.now().Round(0)
	due := checked.Add(e.wait())
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		now := e.now().Round(0)
		if now.Before(due) && !now.Before(checked) {
			return
		}
		if err := e.Ensure(ctx); err != nil {
			log.G(ctx).WithError(err).Error("failed to renew certificates")
		}
		checked, due = now, now.Add(e.wait())
	}, every)
	return nil
}

// Rotate re-issues leaf certificates with new keys, all if no names are given. It keeps the old
// files in a backup directory, whose path it returns.
func (e *Engine) Rotate(ctx context.Context, names ...string) (backup string, issued []Entry, err error) {
	err = e.change(func(found map[string]Found) error {
		var plan []Action
		for _, entry := range e.table {
			if entry.Usage != CA && (len(names) == 0 || slices.Contains(names, entry.Name)) {
				plan = append(plan, Action{Entry: entry, Reason: "manual rotation", NewKey: true})
				issued = append(issued, entry)
			}
		}
		if err := e.checkNames(names, found); err != nil {
			return err
		}
		backup = filepath.Join(e.cfg.Paths().CertificateBackups, e.now().UTC().Format("20060102T150405Z"))
		for _, a := range plan {
			if err := backUp(backup, a.Entry); err != nil {
				return err
			}
		}
		return e.apply(ctx, plan, found)
	})
	return backup, issued, err
}

func (e *Engine) checkNames(names []string, found map[string]Found) error {
	var known []string
	for _, entry := range e.table {
		if entry.Usage == CA {
			if err := usable(entry, found[entry.Name], e.now()); err != nil {
				return err
			}
			continue
		}
		known = append(known, entry.Name)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown certificate %q: want one of %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

func (e *Engine) apply(ctx context.Context, plan []Action, found map[string]Found) error {
	i := &issuer{found: found, now: e.now()}
	if err := finishCAs(e.table, found); err != nil {
		return err
	}
	cas, leaves := split(plan)
	if err := i.applyAll(cas); err != nil {
		return err
	}
	if err := i.applyAll(leaves); err != nil {
		return err
	}
	for _, a := range plan {
		log.G(ctx).WithField("path", a.Entry.Files.Cert).WithField("reason", a.Reason).Debug("issued certificate")
	}
	for _, name := range signers {
		text := pemChain(found[name].Chain[:1])
		if _, err := atomicfile.WriteIfChanged(SigningFiles(e.cfg.Paths(), name).Cert, text, keyMode); err != nil {
			return err
		}
	}
	private, public := ServiceAccountFiles(e.cfg.Paths())
	if err := errors.Join(ensureServiceAccountKey(private, public), ensureSealingKey(SealingFile(e.cfg.Paths()))); err != nil {
		return err
	}
	if len(plan) > 0 {
		log.G(ctx).WithField("count", len(plan)).Info("issued certificates")
	}
	if _, err := groupOf(e.cfg); err != nil {
		log.G(ctx).WithError(err).Warn("only root can read the administrator's kubeconfig")
	}
	return writeKubeconfigs(e.cfg, e.table, ServerURL(e.cfg))
}

// split returns the CAs and the leaf certificates of a plan.
func split(plan []Action) (cas, leaves []Action) {
	for _, a := range plan {
		if a.Entry.Usage == CA {
			cas = append(cas, a)
		} else {
			leaves = append(leaves, a)
		}
	}
	return cas, leaves
}

// wait returns the time until the next certificate is due for renewal, at most checkInterval.
func (e *Engine) wait() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	next := checkInterval
	found, err := Read(e.table)
	if err != nil {
		return next
	}
	for _, entry := range e.table {
		f := found[entry.Name]
		if entry.Usage == CA || f.Chain == nil {
			continue
		}
		// One second later, so that Plan finds it due.
		next = min(next, renewAt(f.Chain[0]).Sub(e.now())+time.Second)
	}
	return max(next, time.Minute)
}

// change completes an interrupted adoption, and calls do with what is on disk, under the lock.
func (e *Engine) change(do func(map[string]Found) error) error {
	if err := CheckKeys(e.cfg.Paths()); err != nil {
		return err
	}
	return e.locked(func() error {
		if err := e.finishAdoption(); err != nil {
			return err
		}
		found, err := Read(e.table)
		if err != nil {
			return err
		}
		return do(found)
	})
}

// locked calls do while no other process changes certificates, such as kelp certificate rotate.
func (e *Engine) locked(do func() error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	dir := e.cfg.Paths().TLS
	if err := makePrivateDir(dir); err != nil {
		return err
	}
	return atomicfile.WithLock(dir, do)
}

// backUp links an entry's files into dir. Links suffice because files are replaced, never modified.
func backUp(dir string, e Entry) error {
	if err := makePrivateDir(dir); err != nil {
		return err
	}
	for _, path := range []string{e.Files.Cert, e.Files.Key} {
		err := os.Link(path, filepath.Join(dir, filepath.Base(path)))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("back up certificate %s: %w", e.Name, err)
		}
	}
	return atomicfile.SyncDir(dir)
}
