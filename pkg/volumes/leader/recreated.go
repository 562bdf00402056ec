package leader

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
)

const (
	// recreatedEvery is the time between searches while no claim or volume changes, and nothing is reported.
	recreatedEvery = time.Hour
	// recreatedSettle collects the changes of claims, because each search asks all nodes.
	recreatedSettle = 5 * time.Second
	// maxRemedy is the length in bytes above which an alert cuts the middle out of a remedy, and so out of its command.
	maxRemedy = 240
)

// recreatedClaims reports the claims that were created again, and wait for their former data or lack it.
type recreatedClaims struct {
	*controller
	// known keeps a problem while the node with the data is silent.
	known *retention.Memory
	// silencePause is the time until the next search. It grows while a node is silent, and is otherwise zero.
	silencePause time.Duration
}

// run searches after each change of a claim, a PersistentVolume or an acceptance, until ctx is done.
func (r *recreatedClaims) run(ctx context.Context, client kubernetes.Interface) error {
	changed := wakeup.New()
	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(kubeclient.WithoutManagedFields))
	claims := factory.Core().V1().PersistentVolumeClaims().Informer()
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.Notify(&watches, claims, changed.Send)
	kubewatch.Notify(&watches, factory.Core().V1().PersistentVolumes().Informer(), changed.Send)
	if !watches.Start(ctx, factory) {
		return nil // ctx has ended
	}
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() {
		_ = state.Follow(ctx, r.Documents, volumes.AcceptedDocument, func(context.Context) (bool, error) { // ends with ctx
			changed.Send()
			return true, nil
		})
	})
	loop := poll.Loop{
		Every:   recreatedEvery,
		Changed: changed,
		Settle:  recreatedSettle,
		Backoff: poll.Backoff{Min: recreatedSettle, Max: upkeepEvery},
		Warning: "failed to search for the former data of claims, retrying",
	}
	hasSeenClaims := false
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		hasSeenClaims = hasSeenClaims || len(claims.GetStore().ListKeys()) > 0
		if !hasSeenClaims {
			return 0, nil
		}
		return r.report(ctx)
	})
}

// report makes one search, and returns when the next one is due. A trash announces no changes, so that is soon
// while a problem exists or a node is silent.
func (r *recreatedClaims) report(ctx context.Context) (time.Duration, error) {
	found, err := r.FindCopies(ctx, volumes.Search{OnlyTrash: true})
	if err != nil {
		return 0, err
	}
	var problems []error
	for _, formers := range r.known.Update(found).Recreated() {
		problems = append(problems, recreatedProblem(formers))
	}
	health.Report(ctx, health.VolumeRecreated, errors.Join(problems...))
	if err := retention.For(r.Cluster).ForgetSpent(ctx, found); err != nil {
		return 0, err
	}
	r.silencePause = min(max(2*r.silencePause, recreatedSettle), 5*upkeepEvery)
	if len(found.Silent()) == 0 {
		r.silencePause = 0
	}
	if len(problems) > 0 {
		return upkeepEvery / 2, nil
	}
	return r.silencePause, nil
}

// recreatedProblem returns the problem of a claim with its former volumes. A claim that waits is an error, so it
// causes a new alert also if its predecessor had the warning.
func recreatedProblem(formers []copies.Former) health.Problem {
	first := formers[0]
	p := health.Problem{Code: health.VolumeRecreated, Object: first.Claim, Cause: copies.Describe(formers), Remedy: strings.Join(first.Advice(), "; ")}
	if len(p.Remedy) > maxRemedy {
		p.Remedy = first.Advice()[0]
		p.Cause += "; " + first.Advice()[1]
	}
	if first.Awaited {
		p.Severity = health.Error
	}
	return p
}
