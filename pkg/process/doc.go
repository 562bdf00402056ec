// Package process manages the global state of the process: logging, signals, resource limits,
// garbage collection, notifications to systemd, and restarts. Call Setup once, before anything
// else.
//
// # Logging
//
// There are two loggers: kelp's own, which Setup's context carries, and logrus's standard logger
// for libraries. Upstream's info messages and warnings are logged at level debug: a start has
// thousands of them, and users cannot act on them. Upstream's errors are logged as warnings,
// because most are retried. expected.go has those that are normal, always or during a start. With
// --log-level=debug all are visible.
//
// # Upstream's globals
//
//   - klog is shared by all Kubernetes components. logsapi.ValidateAndApply panics or fails when it
//     is called twice, so the components run without their logging flags (see
//     pkg/controlplane/internal/flags).
//   - klog passes unstructured warnings and fatal errors to a logr sink as info. So they are
//     received as text, which begins with the severity.
//   - The etcd client of the API server logs with zap. Package zaplog redirects it.
//   - klog.Fatal and klog.FlushAndExit exit through klog.OsExit, which is replaced here. Most
//     goroutines repeat a panic after runtime.PanicHandlers. os.Exit cannot be replaced, but
//     upstream logs a message before each call, which the sink recognizes (exitMessages). All three
//     become a request with a component and a reason. The handler of OnExit may reject it: then the
//     goroutine blocks forever. Otherwise all components stop and the process exits. Fatal errors
//     in etcd's zap logger and panics in goroutines without a handler still exit at once, and
//     systemd restarts kelp.
//   - The signal handler of k8s.io/apiserver panics when it is set up twice. Setup replaces it.
//   - The scheme of client-go has no lock, so no code may add types after initialization (see
//     scheme.go in pkg/volumes/provision).
//   - All components share one set of feature gates, which must not change after the first read. So
//     the gates in the arguments of all components are merged and checked, and the API server sets
//     them (flags.Gates in pkg/controlplane/internal/flags).
package process
