package save

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// OrdersPath is the path on API servers at which another server asks for a snapshot with POST, and deletes the copy of
// a snapshot with DELETE. Only servers may use it.
const OrdersPath = "/v1-kelp/snapshot-orders"

const (
	// orderWait is how long a request waits for the snapshot. The API server ends a request after a minute.
	orderWait = 2 * time.Second
	// orderMemory is how long the result of an order waits for its sender.
	orderMemory = 10 * time.Minute
)

// order asks a server to save a snapshot in its own directory. The sender repeats it until it is done.
type order struct {
	ID string `json:"id"`
	// Repeated is set if the server has accepted the order before.
	Repeated bool      `json:"repeated,omitempty"`
	Name     string    `json:"name,omitempty"`
	Reason   string    `json:"reason,omitempty"`
	Started  time.Time `json:"started,omitzero"`
	Original string    `json:"original,omitempty"`

	Volumes        bool          `json:"volumes,omitempty"`
	VolumesTimeout time.Duration `json:"volumesTimeout,omitempty"`
}

// orderState is the answer to an order.
type orderState struct {
	Done     bool        `json:"done,omitempty"`
	Progress string      `json:"progress,omitempty"`
	Entry    store.Entry `json:"entry,omitzero"`
	Error    string      `json:"error,omitempty"`
}

// accepted is an order that this server has accepted.
type accepted struct {
	order
	done  chan struct{}
	state orderState // guarded by orders.mu
}

// orders are the snapshots that this server saves for others. They continue if their sender dies.
type orders struct {
	queue chan *accepted

	mu   sync.Mutex
	byID map[string]*accepted
}

func newOrders() *orders { return &orders{queue: make(chan *accepted), byID: map[string]*accepted{}} }

// ServeOrders handles OrdersPath. The caller must check that the client is a server.
func (s *Scheduler) ServeOrders(w http.ResponseWriter, r *http.Request) {
	var o order
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&o); err != nil {
		http.Error(w, "invalid request", http.StatusBadRequest)
		return
	}
	if r.Method == http.MethodDelete {
		if err := s.deleteTwin(o.Original); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
		return
	}
	if !config.ValidSnapshotName(o.Name) {
		http.Error(w, "invalid name", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), orderWait)
	defer cancel()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.orders.follow(ctx, o)) // the sender repeats the order
}

// follow starts an order unless it is known, and returns its state when it is done or ctx ends.
func (all *orders) follow(ctx context.Context, o order) orderState {
	all.mu.Lock()
	a, isKnown := all.byID[o.ID]
	if !isKnown && !o.Repeated {
		a = &accepted{order: o, done: make(chan struct{})}
		select {
		case all.queue <- a:
			all.byID[o.ID], isKnown = a, true
		case <-ctx.Done():
		}
	}
	all.mu.Unlock()
	if !isKnown {
		return orderState{Done: true, Error: "kelp is starting or stopping there"}
	}
	select {
	case <-a.done:
	case <-ctx.Done():
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	return a.state
}

// run performs the orders until ctx ends.
func (all *orders) run(ctx context.Context, save func(context.Context, Request) (store.Entry, error)) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case a := <-all.queue:
			running.Go(func() { all.perform(ctx, a, save) })
		}
	}
}

func (all *orders) perform(ctx context.Context, a *accepted, save func(context.Context, Request) (store.Entry, error)) {
	update := func(state orderState) {
		all.mu.Lock()
		defer all.mu.Unlock()
		a.state = state
	}
	e, err := save(ctx, Request{
		Name: a.Name, Reason: a.Reason, Volumes: a.Volumes, volumesTimeout: a.VolumesTimeout, started: a.Started, original: a.Original,
		Progress: func(u progress.Update) { update(orderState{Progress: u.String()}) },
	})
	result := orderState{Done: true, Entry: e}
	if err != nil {
		result.Error = err.Error()
	}
	update(result)
	close(a.done)
	poll.Pause(ctx, orderMemory)
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byID, a.ID)
}

// saveAndPublish saves a snapshot and creates its object, from which the leader learns whose turn is next.
func (s *Scheduler) saveAndPublish(ctx context.Context, r Request) (store.Entry, error) {
	from := s.source()
	e, err := s.save(ctx, from, r)
	if err == nil {
		Publish(ctx, from, e)
	}
	s.wakeSync.Send()
	return e, err
}

// deleteTwin deletes this server's copy of a snapshot that a person has deleted on the server where it was saved.
func (s *Scheduler) deleteTwin(original string) error {
	defer s.wakeSync.Send()
	dir := s.source().Dir
	list, err := dir.List()
	if err != nil {
		return err
	}
	for _, e := range list {
		if e.Original != "" && e.Original == original && !e.Pinned {
			return dir.Delete(e.Name)
		}
	}
	return nil
}
