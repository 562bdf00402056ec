package process

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/containerd/log"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/kelp-project/kelp/pkg/health"
)

// exitMessages are the messages that upstream logs before it exits the process.
//
// Upstream (Kubernetes 1.37) calls os.Exit, which cannot be replaced. Remove it when upstream exits
// through klog. TestExitMessagesMatchUpstream compares them with upstream's source.
var exitMessages = map[string]bool{
	// The kubelet.
	"Failed to initialize internal modules":                                       true,
	"Failed to start cAdvisor":                                                    true,
	"Kubelet failed to get node info":                                             true,
	"Failed to start ContainerManager":                                            true,
	"Failed to register CRI auth plugins":                                         true,
	"Failed to listen and serve":                                                  true,
	"Failed to create listener for podResources endpoint":                         true,
	"Failed to create listener for pods API endpoint":                             true,
	"Failed to serve":                                                             true,
	"No valid client certificate is found and the server is responsive, exiting.": true,
	"The currently active client certificate has expired and the server is responsive, exiting.": true,
	// kube-proxy, which restarts when its Node changes.
	"Node is being deleted":         true,
	"NodeIPs changed for the node":  true,
	"PodCIDRs changed for the node": true,
}

// exitHandler is the function that was passed to OnExit.
var exitHandler atomic.Pointer[func(component string, err error) bool]

// OnExit sets the function that handles requests of upstream components to exit the process:
// klog.Fatal, os.Exit and panics. If it returns true, the process continues and the requesting
// goroutine blocks forever.
func OnExit(handle func(component string, err error) bool) { exitHandler.Store(&handle) }

// refuseExit calls the exit handler. It does not return if the process continues.
func refuseExit(reason error) {
	handle := exitHandler.Load()
	if handle == nil {
		return
	}
	component := owner()
	if !(*handle)(component, reason) {
		return
	}
	log.G(context.Background()).WithField(componentKey, component).WithError(reason).Error("component requested process exit, keeping the process running")
	select {} // the code after the exit must not run
}

// exitProblem returns the problem of an upstream component that ends the process.
func exitProblem(component string, reason error) health.Problem {
	p := health.From(fmt.Errorf("%s: %w", component, reason), health.ComponentFailed)
	p.Component = component
	return p
}

// refusePanic is a panic handler for upstream, which repeats the panic when it returns.
func refusePanic(_ context.Context, r any) {
	// net/http recovers from panics in handlers.
	if r == http.ErrAbortHandler || onStack(func(function string) bool { return strings.HasPrefix(function, "net/http.") }) {
		return
	}
	refuseExit(fmt.Errorf("panic: %v", r))
}

// setupExits handles upstream's panics as requests to exit the process.
func setupExits() { utilruntime.PanicHandlers = append(utilruntime.PanicHandlers, refusePanic) }

// lastErrors has the last error that each component has logged: klog.OsExit is called without a
// reason.
var lastErrors sync.Map

// lastError returns the last error that a component has logged.
func lastError(component string) error {
	if text, ok := lastErrors.Load(component); ok {
		return errors.New(text.(string))
	}
	return errors.New("no error was logged")
}

// owning is held during labelled, which finds its goroutine by the name of the function.
var owning sync.Mutex

// owner returns the component of the calling goroutine: the supervisor's label, or else that of
// caller.
func owner() string {
	owning.Lock()
	defer owning.Unlock()
	if component := labelled(); component != "" {
		return component
	}
	return caller()
}

// labelled returns the profiling label of the calling goroutine.
//
// Upstream (Go 1.26) shows it only in the profile of all goroutines. Remove it when a function returns
// it. TestExitRequestsHaveComponentAndReason reads a real profile.
//
//go:noinline
func labelled() string {
	const self, labels = own + "pkg/process.labelled+", "# labels: "
	var profile bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		return ""
	}
	for record := range strings.SplitSeq(profile.String(), "\n\n") {
		if !strings.Contains(record, self) {
			continue
		}
		_, rest, _ := strings.Cut(record, labels)
		line, _, _ := strings.Cut(rest, "\n")
		var values map[string]string
		_ = json.Unmarshal([]byte(line), &values) // it may have no labels
		return values[componentKey]
	}
	return ""
}
