package containerd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

const (
	// watchInterval is the time between two checks of the runtimes.
	watchInterval = 30 * time.Second
	// namedPods is how many pods a problem names.
	namedPods = 20
)

// runtimeWatch notices when the default runtime, or the runtime of a running container, stops working.
type runtimeWatch struct {
	trial runtimeTrial
	// handler and program are those of the default runtime. The program is "" for a runtime with its own shim.
	handler, program string
	// prefersCrun is set if kelp has chosen crun. The default runtime is then crun, or runc if crun failed at the start.
	prefersCrun bool
	// passed has the identity of each program at its last trial, if it has passed that trial.
	passed map[string]string
	// crunFails is set while crun fails its trial.
	crunFails atomic.Bool
}

func (t runtimeTrial) newWatch(conf *srvconfig.Config, prefersCrun bool) *runtimeWatch {
	handler := defaultHandler(conf)
	return &runtimeWatch{trial: t, handler: handler, program: binaryOf(conf, handler), prefersCrun: prefersCrun, passed: map[string]string{}}
}

// fallsBack reports whether runc takes the place of a crun that fails. It does unless a user has made crun the default.
func (w *runtimeWatch) fallsBack() bool { return w.prefersCrun || w.handler != crun }

// run reports the problems of runtimes until ctx ends.
func (w *runtimeWatch) run(ctx context.Context) {
	loop := poll.Loop{Every: watchInterval, Warning: "runtime does not work"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		err := w.check(ctx)
		health.Report(ctx, health.RuntimeUnusable, err)
		return err
	})
}

// check returns a problem for each runtime that does not work, and that pods need.
func (w *runtimeWatch) check(ctx context.Context) error {
	bundles := bundlesByRuntime(Bundles(w.trial.state))
	programs := sets.KeySet(bundles).Insert(w.program).Delete("", w.trial.runc)
	var problems []error
	crunFails := false
	for _, program := range sets.List(programs) {
		if err := w.checkProgram(ctx, program); err != nil {
			affected := slices.DeleteFunc(bundles[program], isSandbox) // A sandbox runs no commands.
			problems = append(problems, w.problem(program, podsOf(affected), err))
			crunFails = crunFails || filepath.Base(program) == crun
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	w.crunFails.Store(crunFails)
	return errors.Join(errors.Join(problems...), w.tellShims())
}

// checkProgram repeats the trial only for a program that has changed or failed. A trial costs as much as a container.
func (w *runtimeWatch) checkProgram(ctx context.Context, program string) error {
	identity, err := identify(ctx, program)
	if err == nil && identity == w.passed[program] {
		return nil
	}
	delete(w.passed, program)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%s is missing", program)
	}
	passed, err := w.trial.check(ctx, program)
	if passed {
		w.passed[program] = identity
	}
	return err
}

// identify returns a text that changes when a program is replaced. The text also changes if a library is missing.
func identify(ctx context.Context, program string) (string, error) {
	path, err := exec.LookPath(program)
	if err != nil {
		return "", err
	}
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	version, _ := child.Command(ctx, program, "--version").CombinedOutput() // The trial judges a failure.
	return fmt.Sprint(info.ModTime(), info.Size(), info.Mode(), string(version)), nil
}

// problem returns nil if the failure of a program affects no pod.
func (w *runtimeWatch) problem(program string, pods []string, err error) error {
	name := filepath.Base(program)
	if program == w.program {
		name = w.handler
	}
	p := health.Problem{Code: health.RuntimeUnusable, Object: name, Cause: fmt.Sprintf("the runtime %s does not work: %v", name, err)}
	isReplaced := w.fallsBack() && name == crun
	newPodsStart := isReplaced || program != w.program
	switch {
	case len(pods) == 0 && newPodsStart:
		return nil
	case isReplaced:
		p.Cause += "; new containers start with runc"
		p.Remedy = "install crun again, or replace these pods, so that they run with runc"
	case program == w.program:
		p.Cause = fmt.Sprintf("no pod can start with the default runtime %s: %v", name, err)
	default:
		p.Remedy = "install " + name + " again, or replace these pods by pods with another runtime"
	}
	if len(pods) > namedPods {
		pods = append(pods[:namedPods], fmt.Sprintf("and %d more", len(pods)-namedPods))
	}
	if len(pods) > 0 {
		p.Cause += "; these pods keep running, but may be unable to run commands for probes, hooks or kubectl exec: " + strings.Join(pods, ", ")
	}
	return p
}

// message says with which runtime new pods start.
func (w *runtimeWatch) message() string {
	switch {
	case w.prefersCrun && w.handler == runc:
		return "pods start with runc, because crun did not work when kelp started"
	case w.prefersCrun && w.crunFails.Load():
		return "pods start with runc, because crun does not work"
	}
	return "pods start with " + w.handler
}

// tellShims writes or removes the file that lets shims replace crun by runc.
func (w *runtimeWatch) tellShims() error {
	path := shimclient.FallbackFile(w.trial.state)
	if !w.fallsBack() {
		return atomicfile.Remove(path)
	}
	text, err := json.Marshal(shimclient.Fallback{Runtime: crun, Chosen: w.prefersCrun, Unusable: w.crunFails.Load(), Runc: w.trial.runc})
	if err == nil {
		_, err = atomicfile.WriteIfChanged(path, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("tell shims which runtime works: %w", err)
	}
	return nil
}

// bundlesByRuntime returns the bundles of the containers with a self-contained runtime of the host, by its program.
func bundlesByRuntime(dir string) map[string][]string {
	entries, _ := os.ReadDir(dir) // It is missing before the first pod.
	found := map[string][]string{}
	for _, e := range entries {
		bundle := filepath.Join(dir, e.Name())
		text, _ := os.ReadFile(filepath.Join(bundle, "runtime")) // It is missing while the container is being created.
		if program := string(text); slices.Contains(selfContained, filepath.Base(program)) {
			found[program] = append(found[program], bundle)
		}
	}
	return found
}
