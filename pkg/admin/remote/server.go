package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/program"
)

const (
	// maxRunning limits the memory that commands take on a server.
	maxRunning = 2
	// runTimeout includes the wait for other commands. The API server ends a request after a minute.
	runTimeout = 50 * time.Second
	// failurePrefix begins the response if a command could not be run. No error of the API server begins so.
	failurePrefix = "server "
)

// Server runs each command in a child process. The API server must have authorized the request.
type Server struct {
	node    string
	paths   config.Paths
	binary  func() (string, error)
	running *semaphore.Weighted
}

// NewServer returns the handler of Path on a server.
func NewServer(node string, paths config.Paths) *Server {
	return &Server{node: node, paths: paths, binary: program.Path, running: semaphore.NewWeighted(maxRunning)}
}

// ServeHTTP responds with a Result, also if the command fails.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	request := Request{Command: strings.ReplaceAll(strings.TrimPrefix(r.URL.Path, Path), "/", " "), Options: r.URL.Query()}
	if r.Method != http.MethodPost || Options(request.Command) == nil || request.Path() != r.URL.Path {
		http.NotFound(w, r)
		return
	}
	settings, env := s.settings()
	args, err := request.args(settings)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	result, err := s.run(r.Context(), args, append(env, userEnvironment(r.Context())))
	if err != nil {
		http.Error(w, fmt.Sprintf("%s%s: %v", failurePrefix, s.node, err), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(result) // fails if the client has left
}

// settings returns the flags and the environment with which a command sees the settings of this
// server, also those from its command line, and does not take itself for a service.
func (s *Server) settings() (flags, env []string) {
	flags = []string{"--data-dir=" + s.paths.DataDir}
	omit := []string{"NOTIFY_SOCKET=", "RC_SVCNAME="}
	if atomicfile.Exists(s.paths.LastConfig) {
		flags, omit = append(flags, "--config="+s.paths.LastConfig), append(omit, "KELP_", "K3S_")
	}
	return flags, slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(omit, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
}

func (s *Server) run(ctx context.Context, args, env []string) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	if err := s.running.Acquire(ctx, 1); err != nil {
		return Result{}, errors.New("too many other commands are running")
	}
	defer s.running.Release(1)
	binary, err := s.binary()
	if err != nil {
		return Result{}, err
	}
	var stdout, stderr strings.Builder
	cmd := child.Command(ctx, binary, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, &stdout, &stderr
	err = child.RunExpendable(cmd)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
		err = nil
	}
	if errors.Is(err, syscall.EAGAIN) {
		err = fmt.Errorf("the machine has no processes left: %w", err)
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the command did not finish in %s", runTimeout)
	}
	return Result{Server: s.node, Stdout: stdout.String(), Stderr: stderr.String(), Status: cmd.ProcessState.ExitCode()}, err
}
