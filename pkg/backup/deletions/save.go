package deletions

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/version"
)

const retryPause = 10 * time.Second

// work does what is due in the namespace that has waited longest. The loop serves flushes between two namespaces.
func (t *tracker) work(ctx context.Context, now time.Time) {
	next, _ := t.next()
	for namespace, a := range t.namespaces {
		if !a.next().Equal(next) || next.After(now) {
			continue
		}
		_ = t.update(ctx, namespace, now) // Ready reports it
		if len(a.bursts) == 0 && !a.rate.refilled.After(now) {
			delete(t.namespaces, namespace)
		}
		return
	}
}

// saveNow saves the waiting bursts of a namespace, or of all for "", whatever the rate.
func (t *tracker) saveNow(ctx context.Context, only string, now time.Time) error {
	var failed []error
	for namespace := range t.namespaces {
		if only == "" || only == namespace {
			failed = append(failed, t.update(ctx, namespace, now))
		}
	}
	return errors.Join(failed...)
}

// update saves the waiting bursts of a namespace, brings the descriptions up to date, and forgets finished bursts.
func (t *tracker) update(ctx context.Context, namespace string, now time.Time) error {
	a := t.namespaces[namespace]
	err := t.saveWaiting(ctx, namespace, a, now)
	if err != nil {
		err = fmt.Errorf("save deleted objects of namespace %s: %w", namespace, err)
		a.retryAt = now.Add(retryPause)
	}
	if err != nil && a.failure == nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to save deleted objects, retrying")
	}
	a.failure = err
	t.reportFailure()

	open, endsSnapshot := a.bursts.open(now), false
	a.bursts = slices.DeleteFunc(a.bursts, func(b *burst) bool {
		t.extend(ctx, b)
		_, waits := b.waitsSince()
		isFinished := b != open && !waits
		if isFinished && b.entry.Name != "" {
			endsSnapshot = true
		}
		return isFinished
	})
	if endsSnapshot {
		t.saveCursor(ctx)
	}
	return err
}

func (t *tracker) reportFailure() {
	for _, a := range t.namespaces {
		if err := a.failure; err != nil {
			t.failure.Store(&err)
			return
		}
	}
	t.failure.Store(nil)
}

// extend records the last deletion of a burst in the description of its snapshot.
func (t *tracker) extend(ctx context.Context, b *burst) {
	if b.entry.Name == "" || b.entry.LastRevision == b.last().revision {
		return
	}
	b.entry.LastRevision, b.entry.Ended = b.last().revision, b.last().at.UTC()
	if err := t.shelf.amend(b.entry); err != nil {
		log.G(ctx).WithError(err).Warn("failed to update description of snapshot")
	}
}

func (t *tracker) saveWaiting(ctx context.Context, namespace string, a *activity, now time.Time) error {
	var wanted []*burst
	for _, b := range a.bursts.waiting() {
		if t.Keep() == 0 || t.wasSaved(namespace, b) {
			b.isDecided = true
			continue
		}
		qualifies, err := t.history.qualifies(ctx, namespace, b)
		if err != nil {
			return err
		}
		if qualifies {
			wanted = append(wanted, b)
		}
	}
	for _, bursts := range group(wanted, a.rate.available(now)) {
		e, err := t.save(ctx, namespace, bursts)
		if err != nil {
			return err
		}
		for _, b := range bursts {
			b.isDecided = true
		}
		bursts[len(bursts)-1].entry = e
		a.rate = a.rate.after(now, e.Size)
		log.G(ctx).WithField("name", e.Name).Info("saved objects from before their deletion")
	}
	return nil
}

// wasSaved reports whether a burst from before the start of kelp has its snapshot. The burst continues that one.
func (t *tracker) wasSaved(namespace string, b *burst) bool {
	if b.base() >= t.started {
		return false
	}
	list, _ := t.shelf.list(namespace) // then it is saved again
	for _, e := range list {
		if e.Epoch != t.epoch.Number {
			continue
		}
		if e.Revision == b.base() && e.LastRevision <= b.last().revision {
			b.entry = e
			return true
		}
		if e.LastRevision >= b.last().revision {
			return true
		}
	}
	return false
}

// save saves one snapshot for a group of bursts.
func (t *tracker) save(ctx context.Context, namespace string, bursts []*burst) (Entry, error) {
	b := bursts[len(bursts)-1]
	content, err := selectObjects(ctx, t.history, namespace, b.base(), t.deletedBefore(namespace, bursts))
	if err != nil {
		return Entry{}, err
	}
	t.ties, err = content.addTied(ctx, t.ties)
	if err != nil {
		return Entry{}, err
	}
	system, err := t.history.get(ctx, clusterKey, b.base())
	if err != nil {
		return Entry{}, err
	}
	e := Entry{
		Name: nameOf(namespace, t.epoch.Number, b.base()), Namespace: namespace, Epoch: t.epoch.Number, Claims: content.claims,
		Cluster:  string(t.history.plain(ctx, system, b.base()).metadata().UID),
		Revision: b.base(), Created: b.deletions[0].at.UTC(), LastRevision: b.last().revision, Ended: b.last().at.UTC(),
	}
	e.Size, err = t.shelf.write(ctx, e.Name, content, snapshotfile.Metadata{
		Cluster: e.Cluster, Kelp: version.Version, Kubernetes: version.KubernetesVersion, Datastore: t.Datastore.Name(), Node: t.Node,
		Reason: Reason, Created: e.Created, Epoch: t.epoch, Namespace: namespace,
	})
	if err != nil {
		return Entry{}, err
	}
	return e, t.shelf.add(e)
}
