package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/failover"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/prefetch"
	"github.com/kelp-project/kelp/pkg/volumes/internal/scheduling"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

const (
	// pairsInterval is the time between passes while a claim has a standby copy or asks for one.
	pairsInterval = 15 * time.Second
	// actedPause is the pause after a pass that has changed something, and so has more to do.
	actedPause = time.Second
	// actionTimeout keeps one machine from delaying the pairs of the others.
	actionTimeout = 30 * time.Second
)

// Failover is what the failover of pods knows.
type Failover struct {
	// Enabled is false with the setting failover.disable.
	Enabled func() bool
	// Reached reports whether this server hears the kernel of a machine.
	Reached func(node string) bool
	// CheckProbes returns an error if the servers would not see a node die. It may be nil.
	CheckProbes func(context.Context) error
	// Etcd returns a new client of the embedded etcd. It is nil with another datastore.
	Etcd func(urls ...string) (*clientv3.Client, error)
}

// pairs gives claims their standby copies.
type pairs struct {
	*controller
	failover Failover
	// objects is set by run. Without it, each observation lists them.
	objects *scheduling.Cache
	// images is set by run, too. lackingImages has the claims whose owners were told of a fault.
	images        *prefetch.Keeper
	lackingImages map[string]bool

	claims map[string]*claimMemory
	unwell map[string]time.Time // since when each pair's standby has been
	// unattended has the time since which each machine has been alive without sending a survey.
	unattended map[string]time.Time
	// searched has the servers that have shown their copies to this leader, and have no copy without a record left.
	searched map[string]bool
	// askedForRoom has the time at which each server was last asked to make room for a copy.
	askedForRoom map[string]time.Time
	// resting is set while no claim asks for a copy, and nothing is left of one.
	resting bool
}

// claimMemory is what a leader remembers of a claim between passes.
type claimMemory struct {
	since    time.Time // when it first saw the annotation
	bytes    int64
	measured time.Time
	avoids   string // the last standby that was unwell
	problem  health.Problem
}

func newPairs(c *controller, f Failover) *pairs {
	return &pairs{
		controller:   c,
		failover:     f,
		claims:       map[string]*claimMemory{},
		unwell:       map[string]time.Time{},
		searched:     map[string]bool{},
		askedForRoom: map[string]time.Time{},
	}
}

// run acts until ctx is done. Without annotated claims, it only watches for one.
func (p *pairs) run(ctx context.Context, client kubernetes.Interface) error {
	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(kubeclient.WithoutManagedFields))
	claims := factory.Core().V1().PersistentVolumeClaims()
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, claims.Informer(), func(before, after *corev1.PersistentVolumeClaim) {
		if isAnnotated(before) || isAnnotated(after) {
			p.pairsChanged.Send()
		}
	})
	if !watches.Start(ctx, factory) {
		return nil // ctx has ended
	}
	p.objects = &scheduling.Cache{Client: client}
	defer p.objects.Stop()
	p.images = &prefetch.Keeper{Client: p.Kube}
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// A primary that arms or frees its record changes the verdict.
	following.Go(func() { _ = p.Standbys.Watch(ctx, p.pairsChanged.Send) }) // ends with ctx
	loop := poll.Loop{Changed: p.pairsChanged, Settle: actedPause / 4, Warning: "failed to maintain standby copies, retrying"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		all, err := claims.Lister().List(labels.Everything())
		if err != nil {
			return 0, err
		}
		var annotated []string
		for _, claim := range all {
			if isAnnotated(claim) {
				annotated = append(annotated, claim.Namespace+"/"+claim.Name)
			}
		}
		pause, err := p.pass(ctx, annotated)
		if p.resting {
			p.objects.Stop()
		}
		return pause, err
	})
}

func isAnnotated(claim *corev1.PersistentVolumeClaim) bool {
	return claim != nil && standby.ModeOf(claim.Annotations) != ""
}

// pass takes one step for each pair and each annotated claim, and returns when the next pass is due.
func (p *pairs) pass(ctx context.Context, annotated []string) (time.Duration, error) {
	if p.resting && len(annotated) == 0 {
		return 0, nil
	}
	records, err := p.Standbys.List(ctx)
	if err != nil {
		return 0, err
	}
	names := sets.New(annotated...)
	maps.DeleteFunc(p.claims, func(name string, _ *claimMemory) bool { return !names.Has(name) })
	for _, r := range records {
		names.Insert(r.Claim)
	}
	if len(names) == 0 && p.epoch.ID == "" { // only a restore leaves copies without a record
		err := errors.Join(p.Standbys.SetVerdicts(ctx, nil), p.report(ctx, nil), p.keepImages(ctx, observation{}))
		p.resting = err == nil
		return 0, err
	}
	seen, err := p.observe(ctx, sets.List(names), records, failover.DeadNode{})
	if err != nil {
		return 0, err
	}
	pause := pairsInterval
	// The verdicts come first, because an action can wait long for a machine.
	failed := []error{seen.unread, p.storeVerdicts(ctx, seen, names)}
	failed = append(failed, p.retireStrays(ctx, seen, records))
	for _, c := range seen.claims {
		acted, err := p.maintain(ctx, c)
		if err != nil {
			failed = append(failed, fmt.Errorf("claim %s: %w", c.Claim, err))
		} else if acted {
			pause = actedPause
		}
	}
	failed = append(failed, p.report(ctx, seen.claims), p.keepImages(ctx, seen))
	err = errors.Join(failed...)
	p.resting = len(names) == 0 && err == nil && p.hasSearched(seen)
	if p.resting {
		return 0, nil
	}
	return pause, err
}
