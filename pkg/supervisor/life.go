package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

// supervise waits for the dependencies of a component and runs it until it has stopped for good. It
// starts nothing after the context starting is done.
func (s *Supervisor) supervise(starting context.Context, p *part) error {
	defer p.end()
	if !s.await(starting, p) {
		s.set(p, func(st *Status) { st.State, st.Reason = Stopped, "not started" })
		return nil
	}
	backoff := poll.Backoff{Min: firstPause, Max: lastPause}
	nextPause := backoff.Pauses()
	for {
		revision, began := p.revision(), time.Now()
		err := s.run(p)
		if err == nil || !s.retries(p, err) {
			return err
		}
		lasted := time.Since(began)
		if lasted > lastPause {
			nextPause = backoff.Pauses()
		}
		if !s.waitToRetry(p, err, s.pause(p, err, nextPause(), lasted), revision) {
			s.set(p, func(st *Status) { st.State = Stopped })
			return nil
		}
		if p.revision() != revision {
			p.firstError = nil
		}
	}
}

// await waits for the dependencies of p. It returns false if p must not start any more.
func (s *Supervisor) await(starting context.Context, p *part) bool {
	required := func(name string) bool { return slices.Contains(p.After, name) }
	var limit <-chan time.Time
	for {
		s.mu.Lock()
		pending, moved := s.waitsFor(p), s.moved
		s.mu.Unlock()
		if len(pending) == 0 {
			return starting.Err() == nil
		}
		if limit == nil && !slices.ContainsFunc(pending, required) {
			limit = time.After(cmp.Or(p.WantsLimit, wantsLimit))
		}
		select {
		case <-limit:
			return starting.Err() == nil
		case <-moved:
		case <-starting.Done():
			return false
		}
	}
}

// run runs a component once and probes its readiness.
func (s *Supervisor) run(p *part) error {
	s.set(p, func(st *Status) {
		st.State, st.Started, st.NextTry, st.ReadyAfter = Starting, time.Now(), time.Time{}, 0
		p.worked = false
	})
	var running context.Context
	running, p.watches = watchhealth.New(p.ctx)
	probing, stopProbing := context.WithCancel(p.ctx)
	defer stopProbing()
	var probes sync.WaitGroup
	if !p.Once {
		probes.Go(func() { s.probe(probing, p) })
	}
	var err error
	// All goroutines of the component inherit the label. It identifies the component in profiles
	// and in requests to exit the process.
	pprof.Do(running, pprof.Labels(Label, p.Name), func(ctx context.Context) { err = s.runOnce(ctx, p) })
	stopProbing()
	probes.Wait()
	return s.returned(p, err)
}

// guard calls f and returns a panic as an error.
func guard(ctx context.Context, f func(context.Context) error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v\n%s", r, debug.Stack())
		}
	}()
	return f(ctx)
}

// returned sets the status after Run has returned, and returns an error if the component has
// failed.
func (s *Supervisor) returned(p *part, err error) error {
	stopping := p.ctx.Err() != nil
	switch {
	case err == nil && p.Once && !stopping:
		s.becomeReady(p)
		return nil
	case err == nil && !stopping:
		err = errors.New("exited unexpectedly")
	case stopping && (err == nil || errors.Is(err, context.Canceled)):
		s.set(p, func(st *Status) { st.State, st.LastError = Stopped, "" })
		return nil
	}
	ranForLong := p.Ready == nil && time.Since(s.status(p).Started) > lastPause
	if p.firstError == nil || ranForLong || s.passedProbe(p) {
		p.firstError = err
	}
	err = withFirst(err, p.firstError)
	failed := Failed
	if s.retries(p, err) {
		failed = Failing
	}
	s.set(p, func(st *Status) {
		st.State, st.LastError, st.Failure = failed, err.Error(), err.Error()
		p.problems.SetError(err, health.ComponentFailed)
	})
	return fmt.Errorf("%s: %w", p.Name, err)
}

// probe marks a component as ready when its probe first succeeds, and continues to probe it. A watch
// that keeps failing makes any component degraded.
func (s *Supervisor) probe(ctx context.Context, p *part) {
	if p.Ready == nil {
		s.becomeReady(p)
		select { // it needs no timer until then
		case <-p.watches.Failed():
		case <-ctx.Done():
		}
	} else {
		if err := poll.Forever(ctx, func(ctx context.Context) error { return s.try(ctx, p, 1) }); err != nil || ctx.Err() != nil {
			return
		}
		s.becomeReady(p)
	}
	for poll.Pause(ctx, watchInterval); ctx.Err() == nil; poll.Pause(ctx, watchInterval) {
		s.watch(ctx, p, s.try(ctx, p, timeoutThreshold))
	}
}

// try calls the readiness probe and stores its error in the status. It makes further attempts only
// after a timeout, which a short load peak can cause in a healthy component.
func (s *Supervisor) try(ctx context.Context, p *part, attempts int) (err error) {
	for i := 0; i < attempts && p.Ready != nil; i++ {
		started := time.Now()
		limited, cancel := context.WithTimeout(ctx, probeTimeout)
		s.setProbed(p, started)
		err = guard(limited, p.Ready)
		s.setProbed(p, time.Time{})
		cancel()
		if err == nil || time.Since(started) < probeTimeout {
			break
		}
	}
	if err != nil || s.status(p).State != Starting { // a watch does not delay the start
		err = errors.Join(err, health.WatchFailing.Wrap(p.watches.Err()))
	}
	if err != nil && ctx.Err() == nil {
		s.set(p, func(st *Status) {
			st.LastError = err.Error()
			shouldBeReady := st.State != Starting || time.Since(st.Started) >= slowStart
			if shouldBeReady && !st.HasFailed() { // the error of Run says more
				p.problems.SetError(err, health.ComponentNotReady)
			}
		})
	}
	return err
}

// watch handles the result of a probe of a component that has been ready.
func (s *Supervisor) watch(ctx context.Context, p *part, err error) {
	was := s.status(p).State
	switch {
	case ctx.Err() != nil:
	case err != nil && was == Ready:
		log.G(p.ctx).WithError(err).Warn("component is no longer ready")
		s.set(p, func(st *Status) { st.State = Degraded; st.ReadinessLosses++ })
	case err == nil && was == Degraded:
		log.G(p.ctx).WithField("duration", time.Since(s.status(p).Since).Round(time.Second)).Info("component is ready again")
		p.problems.SetError(nil, "")
		s.set(p, func(st *Status) { st.State, st.LastError = Ready, "" })
	}
}

// becomeReady marks a component as ready, and unblocks those that depend on it.
func (s *Supervisor) becomeReady(p *part) {
	s.mu.Lock()
	now := time.Now()
	took := now.Sub(p.status.Started)
	p.status.State, p.status.Since, p.status.ReadyAfter, p.status.LastError = Ready, now, took.Seconds(), ""
	p.ready, p.worked, p.status.Failure = true, true, ""
	p.problems.SetError(nil, "")
	s.move()
	s.mu.Unlock()
	level := logrus.DebugLevel
	if p.Ready != nil && len(s.dependents(p)) > 0 { // the start has waited for it
		level = logrus.InfoLevel
	}
	log.G(p.ctx).WithField("duration", took.Round(time.Millisecond)).Log(level, "ready")
	if all, first := s.allReady(); first {
		log.G(p.ctx).WithField("component", "kelp").WithField("duration", all.Round(time.Millisecond)).Info("all components are ready")
	}
	s.changed()
}

// allReady returns how long it took until all components were ready, and whether that is the case
// for the first time.
func (s *Supervisor) allReady() (time.Duration, bool) {
	ready := s.Snapshot().Ready()
	s.mu.Lock()
	defer s.mu.Unlock()
	if !ready || s.readyAfter != 0 {
		return s.readyAfter, false
	}
	s.readyAfter = max(time.Since(s.started), 1) // 0 means not yet
	return s.readyAfter, true
}

func (s *Supervisor) everReady() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readyAfter != 0
}
