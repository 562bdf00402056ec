package room

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/kelp-project/kelp/pkg/health"
)

const (
	// renewAfter is the age of the last renewal at which a write makes another one.
	renewAfter = time.Second
	// failureLasts is how long successful writes do not outweigh a failed one: a small write can fit between large ones.
	failureLasts = 10 * time.Second
	// rowBytes is what a write needs besides its value, at most.
	rowBytes = 1 << 10
)

var errNoRoom = status.Error(codes.ResourceExhausted, "the datastore's disk is full, and its remaining room is kept for deleting objects: free some space")

// Files are the files of an open datastore.
type Files interface {
	// Reserve allocates the room if the disk writes in place. It returns the bytes that can be written without free space.
	Reserve(Disk) (left int64)
}

// failure is a write that the disk has rejected.
type failure struct {
	Code health.Code // the fault of the disk
	At   time.Time
}

// Guard renews the room of a datastore, and rejects the writes for which too little is left. Its zero value accepts all writes.
type Guard struct {
	// Written is called after each successful write, if it is set.
	Written func(Write)

	level   atomic.Int32
	failure atomic.Pointer[failure]

	mu      sync.Mutex // held during calls to the disk, so State does not take it
	dir     string
	files   Files
	renewed time.Time
	budget  int64 // bytes until the next renewal
}

// Keep reserves room in the files in dir, now and before writes, until release is called.
func (g *Guard) Keep(dir string, files Files) (release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.dir = dir
	g.files = files
	g.renew()
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.files = nil
	}
}

// State returns which writes the datastore accepts. The fault of the disk is set for the level Failing.
func (g *Guard) State() (Level, health.Code) {
	if last := g.failure.Load(); last != nil {
		return Failing, last.Code
	}
	return Level(g.level.Load()), ""
}

// Intercept is a unary interceptor for the gRPC server of the datastore.
func (g *Guard) Intercept(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handler grpc.UnaryHandler) (any, error) {
	w, isWrite := WriteOf(request)
	if !isWrite {
		return handler(ctx, request)
	}
	if !g.levelFor(w).accepts(w) {
		return nil, errNoRoom
	}
	answer, err := handler(ctx, request)
	txn, isTxn := answer.(*etcdserverpb.TxnResponse)
	if err == nil && isTxn && !txn.GetSucceeded() {
		return answer, nil // a conflict writes nothing
	}
	g.record(w, err, time.Now())
	return answer, err
}

func (g *Guard) record(w Write, err error, now time.Time) {
	if err != nil {
		if code := health.DiskFault(err.Error()); code != "" {
			g.failure.Store(&failure{Code: code, At: now})
		}
		return
	}
	last := g.failure.Load()
	if last != nil && now.Sub(last.At) >= failureLasts {
		g.failure.CompareAndSwap(last, nil)
	}
	if g.Written != nil {
		g.Written(w)
	}
}

// levelFor returns the level for a write, after a renewal if that is due.
func (g *Guard) levelFor(w Write) Level {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.budget -= 2*w.Size + rowBytes // SQLite also stores the previous value
	isDue := g.budget < 0 || time.Since(g.renewed) >= renewAfter
	if isDue && g.files != nil {
		g.renew()
	}
	return Level(g.level.Load())
}

func (g *Guard) renew() {
	d, err := Measure(g.dir)
	if err == nil && !d.InPlace && keepBallast(g.dir, d) {
		d, err = Measure(g.dir)
	}
	level := All // on a disk that cannot be measured, the writes show whether they fit
	if err == nil {
		level = levelOf(max(g.files.Reserve(d), d.Free), d.Room)
	}
	g.level.Store(int32(level))
	g.renewed = time.Now()
	g.budget = max(d.Room, minRoom) / 16
}
