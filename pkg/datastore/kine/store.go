package kine

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/k3s-io/kine/pkg/server"
	"google.golang.org/grpc"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/sockets"
)

// stopGrace is how long pending requests may take after a stop. Writes take milliseconds, and
// watches never end.
const stopGrace = 200 * time.Millisecond

// Store serves a SQLite database, or an external SQL database.
type Store struct {
	opts  Options
	files *files
}

// New returns a store. Run opens it.
func New(opts Options) *Store { return &Store{opts: opts, files: &files{hold: hold{file: opts.File}}} }

// URL returns the endpoint for etcd clients.
func (s *Store) URL() string { return "unix://" + s.opts.Socket }

// Run opens the database and serves it until ctx ends. When it returns, the database is closed. Its
// log is merged, unless a query was still running.
func (s *Store) Run(ctx context.Context) error {
	if s.opts.Remote != nil {
		return s.runRemote(ctx)
	}
	if err := prepare(s.opts); err != nil {
		return err
	}
	if s.opts.Room != nil {
		s.files.take()
		defer s.files.release()
	}
	if err := checkDatabase(ctx, s.opts.File); err != nil {
		return err
	}
	l, err := s.listen(ctx)
	if err != nil {
		return fmt.Errorf("open database %s: %w", s.opts.File, err)
	}
	defer l.stop()
	if err := markInitialised(s.opts.File); err != nil {
		return err
	}
	log.G(ctx).WithField("path", s.opts.File).Debug("SQLite datastore started")
	<-ctx.Done()
	return nil
}

// instance is a running kine.
type instance struct {
	server  *grpc.Server
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func (s *Store) listen(ctx context.Context) (*instance, error) {
	// kine must run until pending requests are finished, so its context outlives ctx.
	kineCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &instance{server: newServer(kineCtx, s.opts), cancel: cancel}
	if err := s.serve(kineCtx, l); err != nil {
		cancel()
		l.running.Wait()
		return nil, err
	}
	return l, nil
}

// serve opens the database and serves it on the socket in the background.
func (s *Store) serve(ctx context.Context, l *instance) error {
	backend, err := s.opts.open(ctx, &l.running, s.files)
	if err != nil {
		return err
	}
	if err := backend.Start(ctx); err != nil {
		return fmt.Errorf("start kine: %w", err)
	}
	server.New(backend, "unix", notifyInterval, emulatedVersion).Register(l.server)
	listener, err := sockets.ListenPrivate(s.opts.Socket)
	if err != nil {
		return err
	}
	l.running.Go(func() {
		if err := l.server.Serve(listener); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			log.G(ctx).WithError(err).Error("failed to serve the datastore")
		}
	})
	return nil
}

func (l *instance) stop() {
	timer := time.AfterFunc(stopGrace, l.server.Stop)
	defer timer.Stop()
	l.server.GracefulStop()
	l.cancel()
	l.running.Wait()
}

// prepare creates the directories of the database and the socket, accessible for root only.
func prepare(o Options) error {
	for _, dir := range []string{filepath.Dir(o.File), filepath.Dir(o.Socket)} {
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return fmt.Errorf("create directory %s: %w", dir, err)
		}
	}
	// The socket gets its mode after it is created. Until then the mode of the directory protects it.
	if err := os.Chmod(filepath.Dir(o.File), 0o700); err != nil {
		return fmt.Errorf("set permissions of database directory: %w", err)
	}
	return nil
}
