package manifests

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/memory"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/internal/watch"
)

const (
	// quietPeriod is how long the directory must be unchanged before it is read, so that a file is
	// not read while it is being copied.
	quietPeriod = 200 * time.Millisecond
	// maxDelay limits the wait for a quiet period in a busy directory.
	maxDelay = time.Second
	// resyncInterval is for changes that inotify does not report, such as those on network file
	// systems.
	resyncInterval = time.Minute
	// minRetry and maxRetry are the limits of the time between attempts.
	minRetry = 500 * time.Millisecond
	maxRetry = 30 * time.Second
)

// source is where manifests come from.
type source interface {
	// read returns all current manifests.
	read() ([]File, error)
	// reread returns them again, without an effect on the other methods. The error is errChanged if they
	// now come from another directory or disk.
	reread() ([]File, error)
	// applied reports whether a file was applied from this source. If it is missing, it was
	// deleted.
	applied(file string) bool
	// setApplied stores the files for which applied returns true.
	setApplied(files []string) error
}

// Reconciler applies the manifests of a source and prunes deleted ones.
type Reconciler struct {
	kubeconfig string
	dir        string // manifests directory
	server     string // node name of this server; empty for packaged manifests
	source     source
	cluster    cluster
	memory     func() uint64       // returns the available bytes
	trigger    wakeup.Signal       // starts a pass without a change in the directory
	done       map[string]Addon    // by file, results since Run was called
	rejected   map[string]rejected // by file
	jobs       map[Ref]string      // hash of the file from which each Job was applied last
	unparsed   map[string]bool     // files of which not all objects are known
	edits      map[Ref]*edit       // of packaged objects, as of the last pass
	ready      readiness.Result

	// State of the current pass.
	files   []File           // as of the start of the pass
	known   map[string]Addon // Addons of all servers by name, as of the start of the pass
	present map[string]bool  // files that exist
	desired map[string][]Ref // objects of the files in this pass, by name of the Addon
}

// New returns a Reconciler for the manifests directory of this server. The kubeconfig must have
// administrator rights.
func New(cfg config.Config, kubeconfig string) *Reconciler {
	return newReconciler(cfg, kubeconfig, cfg.Node.Name, &directory{paths: cfg.Paths(), hashes: newHashes(), firstHashes: map[string]string{}})
}

func newReconciler(cfg config.Config, kubeconfig, server string, s source) *Reconciler {
	return &Reconciler{
		kubeconfig: kubeconfig, dir: cfg.Paths().Manifests, server: server, source: s, trigger: wakeup.New(), rejected: map[string]rejected{}, jobs: map[Ref]string{}, unparsed: map[string]bool{},
		memory: func() uint64 { return memory.Available(os.DirFS("/")) },
	}
}

// Packaged is a Reconciler for the packaged components. Only the leader runs it.
type Packaged struct {
	*Reconciler
	files *packaged
}

// NewPackaged returns a Packaged. The kubeconfig must have administrator rights.
func NewPackaged(cfg config.Config, kubeconfig string) *Packaged {
	files := &packaged{cfg: cfg}
	return &Packaged{newReconciler(cfg, kubeconfig, "", files), files}
}

// Apply enables and disables packaged components according to cfg.
func (p *Packaged) Apply(_ context.Context, cfg config.Config) error {
	p.files.setConfig(cfg)
	p.trigger.Send()
	return nil
}

// Skipped reports whether a packaged manifest is disabled with a .skip file.
func (p *Packaged) Skipped(file string) bool { return skipped(p.dir, file) }

// Ready returns nil after the first pass. A packaged manifest that failed is an error; manifests of
// users are reported by their Addons only.
func (r *Reconciler) Ready(context.Context) error {
	return r.ready.Err("manifests have not been applied yet")
}

// Run applies manifests at the start and after each change, until ctx is done.
func (r *Reconciler) Run(ctx context.Context) error {
	r.done = map[string]Addon{} // another server may have applied other manifests since the last run
	clear(r.rejected)
	clear(r.jobs)
	clear(r.edits)
	c, err := newClient(r.kubeconfig)
	if err != nil {
		return err
	}
	defer c.cache.close()
	c.packaged = r.server == ""
	r.cluster = c
	watcher, err := watch.New(watch.Options{Settle: quietPeriod, MaxDelay: maxDelay, Ignore: changesNoManifest})
	if err != nil {
		return fmt.Errorf("watch manifests directory: %w", err)
	}
	defer watcher.Close()
	backoff := poll.Backoff{Min: minRetry, Max: maxRetry}
	nextRetry := backoff.Pauses()
	for ctx.Err() == nil {
		r.watch(ctx, watcher)
		incomplete, err := r.readAndReconcile(ctx)
		wait := resyncInterval
		switch {
		case apierrors.IsNotFound(err):
			wait = minRetry // the CustomResourceDefinition of Addons is being created
		case incomplete || err != nil:
			wait = nextRetry()
		default:
			nextRetry = backoff.Pauses()
			if r.checksObjects() {
				wait = rejectedCheck
			}
		}
		if err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("retry", wait).Log(levelOf(err), "failed to apply manifests")
		}
		changed := watcher.Wait(ctx, time.After(wait), r.trigger)
		if !changed && watcher.Pending() { // the time limit does not shorten the quiet period of a change
			changed = watcher.Wait(ctx, nil, r.trigger)
		}
		if changed {
			nextRetry = backoff.Pauses()
		}
	}
	return nil
}

// levelOf returns the log level of an error. Not found is expected at the first start, before the
// CustomResourceDefinition of Addons is served.
func levelOf(err error) logrus.Level {
	if apierrors.IsNotFound(err) {
		return logrus.DebugLevel
	}
	return logrus.WarnLevel
}

// readAndReconcile runs a pass and updates the readiness. It reports whether something must be
// retried.
func (r *Reconciler) readAndReconcile(ctx context.Context) (incomplete bool, err error) {
	files, err := r.source.read()
	if d, isDirectory := r.source.(*directory); isDirectory && err == nil {
		health.Report(ctx, health.InputIgnored, d.ignored())
	}
	if err == nil {
		incomplete, err = r.reconcile(ctx, files)
	}
	if errors.Is(err, errChanged) {
		log.G(ctx).WithError(err).Info("reading manifests again")
		return true, nil // nothing was applied or pruned
	}
	var notReady error
	if err != nil {
		notReady = fmt.Errorf("apply manifests: %w", err)
	} else if r.server == "" {
		notReady = r.failure()
	}
	r.ready.Set(notReady)
	return incomplete, err
}

// failure returns the error of a manifest that failed, or nil.
func (r *Reconciler) failure() error {
	for path, a := range r.done {
		if a.State == apis.AddonFailed {
			return fmt.Errorf("apply packaged manifest %s: %s", path, a.Message)
		}
	}
	return nil
}

// watch creates the directory if needed, and watches it with its subdirectories.
func (r *Reconciler) watch(ctx context.Context, w *watch.Watcher) {
	err := atomicfile.MkdirAll(r.dir, 0o700)
	if err == nil {
		err = filepath.WalkDir(r.dir+"/.", func(path string, e fs.DirEntry, err error) error {
			if err != nil || !e.IsDir() {
				return err
			}
			return w.Add(path)
		})
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.G(ctx).WithError(err).WithField("retry", resyncInterval).Warn("failed to watch manifests directory, checking it periodically")
	}
}

// changesNoManifest reports whether an event is about attributes or about kelp's own record.
func changesNoManifest(path string, attributes bool) bool {
	return attributes || strings.Contains(filepath.Base(path), recordName)
}
