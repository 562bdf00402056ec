package node

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/runaway"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// reportInterval is how long a request waits for the end of a job.
	reportInterval = 2 * time.Second
	// staticInterval is the time between looks at static volumes that were empty.
	staticInterval = 10 * time.Second
	// divergedInterval is the time between looks for diverged copies in the trash.
	divergedInterval = 10 * time.Second
)

// ServerPath is where API servers accept jobs for any machine, and Path where a Worker serves them.
const ServerPath, Path = job.ServerPath, job.NodePath

// Worker runs the jobs of the leader on this machine. It is safe for concurrent use.
type Worker struct {
	standbys
	machine Machine
	guard   *runaway.Guard
	stores  *repository.Stores // nil on an agent
	starts  chan *running
	inboxes job.Inboxes

	mu   sync.Mutex
	jobs map[string]*running // by ID
}

// running is a job that was started.
type running struct {
	id string
	job.Job
	started, done chan struct{}
	// These are set before started is closed.
	cancel    context.CancelFunc
	abandoned *time.Timer

	report job.Report // guarded by Worker.mu
}

// NewWorker returns a Worker that is not running yet. Only a server has stores.
func NewWorker(m Machine, stores *repository.Stores) *Worker {
	return &Worker{standbys: m.newStandbys(), machine: m, guard: m.newGuard(), stores: stores, starts: make(chan *running), jobs: map[string]*running{}}
}

// Run runs jobs until ctx is done. First it ends the backups that a crash has interrupted.
func (w *Worker) Run(ctx context.Context) error {
	var jobs sync.WaitGroup
	defer jobs.Wait()
	jobs.Go(func() { _ = w.guard.Run(ctx) }) // ends with ctx
	w.Sources.FenceNow(ctx)
	w.machine.finishInterrupted(ctx, &jobs)
	storage := volumedir.At(w.machine.Paths.LocalStorage)
	for _, each := range storage.AtHand(ctx) {
		_ = each.DropShadows(ctx) // the next backup tries again
	}
	jobs.Go(func() {
		_ = poll.Loop{Every: staticInterval}.Run(ctx, func(context.Context) error { storage.NoteStaticData(); return nil }) // ends with ctx
	})
	jobs.Go(func() { storage.KeepPrivate(ctx) })
	jobs.Go(func() { w.machine.announce(ctx) })
	jobs.Go(func() { _ = poll.Loop{Every: mountsInterval}.Run(ctx, w.machine.checkMounts) })          // ends with ctx
	jobs.Go(func() { _ = poll.Loop{Every: divergedInterval}.Run(ctx, w.machine.reportDiverged) })     // ends with ctx
	jobs.Go(func() { _ = poll.Loop{Every: divergedInterval}.Run(ctx, w.machine.reportMissingDisks) }) // ends with ctx
	for {
		select {
		case <-ctx.Done():
			return nil
		case r := <-w.starts:
			life, cancel := context.WithCancel(ctx)
			if earlier, fresh := w.add(r, cancel); fresh {
				jobs.Go(func() { w.run(life, r, earlier) })
			}
			close(r.started)
		}
	}
}

// add registers a job unless its ID is known, and returns the jobs that use the same data.
func (w *Worker) add(r *running, cancel context.CancelFunc) (earlier []*running, fresh bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.jobs[r.id] != nil {
		cancel()
		return nil, false
	}
	for _, other := range w.jobs {
		if r.Kind != job.Release && slices.ContainsFunc(r.Targets, other.Uses) { // a user can ask for a release at any time
			earlier = append(earlier, other)
		}
	}
	r.cancel, w.jobs[r.id] = cancel, r
	r.abandoned = time.AfterFunc(job.AbandonAfter, func() {
		cancel()
		<-r.done
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.jobs, r.id)
	})
	return earlier, true
}

// run runs a job after it has ended the earlier ones, which a former leader has left.
func (w *Worker) run(ctx context.Context, r *running, earlier []*running) {
	defer close(r.done)
	defer r.cancel()
	for _, other := range earlier {
		other.cancel()
		<-other.done
	}
	t := &task{Machine: w.machine, Job: r.Job, standbys: w.standbys, stores: w.stores, inboxes: &w.inboxes, progress: func(done, total int64) {
		w.mu.Lock()
		defer w.mu.Unlock()
		r.report.Bytes, r.report.Total = done, total
	}}
	if len(t.Targets) > 0 {
		t.nodePath = t.Targets[0].In()
	}
	result := job.Report{Done: true, Started: time.Now()}
	if err := errors.Join(ctx.Err(), t.check()); err != nil {
		result.Error = err.Error()
	} else if err := t.doInTurn(ctx, &result); err != nil {
		result.Error = err.Error()
		log.G(ctx).WithError(err).WithField("name", r.Kind).Debug("volume job failed")
	}
	result.Lost = ctx.Err() != nil
	w.mu.Lock()
	defer w.mu.Unlock()
	r.report = result
}

// ServeHTTP starts, follows and ends jobs. The caller must check that the client is a server.
func (w *Worker) ServeHTTP(res http.ResponseWriter, req *http.Request) {
	id := strings.TrimPrefix(req.URL.Path, job.NodePath)
	if operation, isData := strings.CutSuffix(id, job.DataSuffix); isData {
		w.inboxes.Serve(res, req, operation)
		return
	}
	if req.Method == http.MethodPut {
		r := &running{id: id, started: make(chan struct{}), done: make(chan struct{})}
		if err := json.Unmarshal([]byte(req.URL.Query().Get(job.Query)), &r.Job); err != nil {
			http.Error(res, "invalid job: "+err.Error(), http.StatusBadRequest)
			return
		}
		select {
		case w.starts <- r:
			<-r.started
		case <-time.After(reportInterval):
			http.Error(res, "kelp is starting or stopping", http.StatusServiceUnavailable)
			return
		}
	}
	res.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(res).Encode(w.follow(req.Context(), id, req.Method == http.MethodDelete)) // the client may have disconnected
}

// follow returns the report of a job when it ends, or after reportInterval.
func (w *Worker) follow(ctx context.Context, id string, cancel bool) job.Report {
	w.mu.Lock()
	r := w.jobs[id]
	w.mu.Unlock()
	if r == nil {
		return job.Report{Lost: true}
	}
	r.abandoned.Reset(job.AbandonAfter)
	if cancel {
		r.cancel()
	}
	select {
	case <-r.done:
	case <-ctx.Done():
	case <-time.After(reportInterval):
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return r.report
}
