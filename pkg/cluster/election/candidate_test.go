package election

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// candidate runs an election until the test stops it.
func candidate(t *testing.T, client kubernetes.Interface, name string, single bool) (c *Candidate, stop func()) {
	t.Helper()
	c = New(Options{
		Identity:     name,
		Connect:      func() (kubernetes.Interface, error) { return client, nil },
		SingleServer: func(context.Context) (bool, error) { return single, nil },
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- c.Run(ctx) }()
	stopped := false
	stop = func() {
		if cancel(); !stopped {
			stopped = true
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
	}
	t.Cleanup(stop)
	return c, stop
}

func TestComponentRunsOnLeaderOnly(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}})
	var running, most atomic.Int32
	work := func(ctx context.Context) error {
		most.Store(max(most.Load(), running.Add(1)))
		defer running.Add(-1)
		<-ctx.Done()
		return nil
	}
	first, stopFirst := candidate(t, client, "one", false)
	if err := poll.Until(t.Context(), 20*time.Second, first.Ready); err != nil {
		t.Fatal(err)
	}
	second, _ := candidate(t, client, "two", false)
	for _, l := range []*Candidate{first, second} {
		only, _ := l.OnlyOnLeader(work, nil)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- only(ctx) }()
		t.Cleanup(func() {
			cancel()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
	await := func(what string, l *Candidate) {
		t.Helper()
		if err := poll.Until(t.Context(), 30*time.Second, func(context.Context) error {
			if !l.IsLeader() || running.Load() != 1 {
				return errors.New(what)
			}
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	await("the first server is not the leader", first)
	if err := poll.Until(t.Context(), 20*time.Second, second.Ready); err != nil {
		t.Fatalf("the second server knows no leader: %v", err)
	}
	stopFirst()
	await("the second server is not the leader", second)
	if most.Load() != 1 {
		t.Errorf("%d ran at the same time", most.Load())
	}
}

// Components that run without a lease continue when the election starts. After that a server never
// leads without a lease, even if it is the only one.
func TestSingleServerNeedsNoLease(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}})
	holder := func() string {
		lease, err := client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(t.Context(), leaseName, metav1.GetOptions{})
		if err != nil || lease.Spec.HolderIdentity == nil {
			return ""
		}
		return *lease.Spec.HolderIdentity
	}
	first, stopFirst := candidate(t, client, "one", true)
	running := make(chan context.Context, 10)
	only, _ := first.OnlyOnLeader(func(ctx context.Context) error {
		running <- ctx
		<-ctx.Done()
		return nil
	}, nil)
	done := make(chan error, 1)
	go func() { done <- only(t.Context()) }()
	var work context.Context
	select {
	case work = <-running:
	case <-time.After(time.Minute):
		t.Fatal("a single server is not the leader")
	}
	// Components start before the name of the leader is stored.
	if err := poll.Until(t.Context(), time.Minute, first.Ready); err != nil {
		t.Error(err)
	}
	if h := holder(); h != "" {
		t.Errorf("a single server has created a lease for %s", h)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range 2 { // the second call returns at once
		if err := first.StartElection(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if h := holder(); h != "one" {
		t.Errorf("%s has the lease", h)
	}
	if work.Err() != nil {
		t.Error("the component was stopped")
	}
	stopFirst()
	<-work.Done()
	second, _ := candidate(t, client, "two", false)
	if err := second.StartElection(ctx); err != nil {
		t.Fatal(err)
	}
	again, _ := candidate(t, client, "one", true)
	if err := again.StartElection(ctx); err != nil {
		t.Fatal(err)
	}
	if h := holder(); h != "two" || again.IsLeader() {
		t.Errorf("%s has the lease, and a restarted server is the leader: %t", h, again.IsLeader())
	}
}

func TestOnlyOnLeaderReturnsErrorsOfComponent(t *testing.T) {
	t.Parallel()
	l := New(Options{Identity: "one"})
	broken := errors.New("broken")
	run, ready := l.OnlyOnLeader(func(context.Context) error { return broken }, func(context.Context) error { return broken })
	if err := ready(t.Context()); err != nil {
		t.Errorf("not ready on a server that is not the leader: %v", err)
	}
	lease, lose := context.WithCancel(t.Context())
	l.startLeading(lease)
	if err := ready(t.Context()); !errors.Is(err, broken) {
		t.Errorf("the leader ignores that its component is not ready: %v", err)
	}
	if err := run(t.Context()); !errors.Is(err, broken) {
		t.Errorf("a failed component: %v", err)
	}
	runs := make(chan struct{}, 2)
	run, _ = l.OnlyOnLeader(func(ctx context.Context) error {
		runs <- struct{}{}
		<-ctx.Done()
		return errors.New("not cleanly")
	}, nil)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	<-runs
	lose()
	l.stopLeading()
	l.startLeading(t.Context())
	<-runs
	cancel()
	if err := <-done; err != nil {
		t.Errorf("a stop: %v", err)
	}
}

func TestLeaderResignsWhenAComponentKeepsFailing(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem}})
	first, _ := candidate(t, client, "one", false)
	if err := poll.Until(t.Context(), 20*time.Second, func(context.Context) error {
		if !first.IsLeader() {
			return errors.New("not the leader yet")
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	second, _ := candidate(t, client, "two", false)
	only, _ := first.OnlyOnLeader(func(context.Context) error { return errors.New("broken") }, nil)
	for range maxFailures {
		if !first.IsLeader() {
			t.Fatal("the leader resigned after too few failures")
		}
		if err := only(t.Context()); err == nil {
			t.Fatal("the component's error was ignored")
		}
	}
	if err := poll.Until(t.Context(), 30*time.Second, func(context.Context) error {
		if first.IsLeader() || !second.IsLeader() {
			return errors.New("the other server is not the leader")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}
