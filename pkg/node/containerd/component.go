package containerd

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	// The plugins that containerd is made of register themselves.
	_ "github.com/containerd/containerd/v2/cmd/containerd/builtins"

	"github.com/containerd/containerd/v2/cmd/containerd/server"
	"github.com/containerd/containerd/v2/core/mount"
	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/watch"
	"github.com/kelp-project/kelp/pkg/node/images/layers"
	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// ErrNotStarted is returned by Ready until containerd serves requests.
var ErrNotStarted = errors.New("containerd has not started yet")

// Containerd is the embedded containerd.
type Containerd struct {
	cfg    config.Config
	in     Inputs
	hosts  *registryHosts
	logger atomic.Pointer[logrus.Logger]   // set while it runs
	conn   atomic.Pointer[grpc.ClientConn] // set while it serves requests

	runtimes       atomic.Pointer[runtimeWatch] // set when it has started
	keepsSandboxes atomic.Pointer[keptSandboxes]
}

// New returns a Containerd that is not running. Call it after setting up the log and before
// starting anything: it replaces log.L, to which containerd logs without a context, by a
// logger with a higher level.
func New(cfg config.Config, in Inputs) *Containerd {
	log.L = log.G(quiet(context.Background()))
	hosts := newRegistryHosts(cfg.Containerd.Registries, cfg.Paths().ContainerdHosts)
	hosts.access.onlyMirrors = cfg.Containerd.DisableDefaultEndpoint
	return &Containerd{cfg: cfg, in: in, hosts: hosts}
}

// SetRegistriesFile replaces the path of registries.yaml, also while containerd runs.
func (c *Containerd) SetRegistriesFile(file string) { c.hosts.setFile(file) }

// Revision returns a hash of the configuration files that Run reads.
func (c *Containerd) Revision() string {
	return watch.Digest(append(c.hosts.inputs(), c.cfg.Containerd.ConfigDir)...)
}

// Run runs containerd until ctx ends. Containers keep running. It may be called again after an
// error, unless it requires a restart: containerd can be initialised once per process.
func (c *Containerd) Run(ctx context.Context, source ImageSource) error {
	p := c.cfg.Paths()
	defer c.hosts.proxy.close()
	c.hosts.access.httpProxy = pullProxy(process.OutsideEnvironment(), c.cfg)
	if err := c.hosts.load(); err != nil {
		if !c.hosts.loadedBefore() {
			return err
		}
		if err := c.hosts.loadLastValid(); err != nil { // watch reports why the current one is invalid
			log.G(ctx).WithError(err).Error("failed to apply last valid registries file")
		}
	}
	if err := moveCorruptRoot(ctx, p); err != nil {
		return err
	}
	if err := prepare(ctx, p); err != nil {
		return err
	}
	// A drop-in would replace it in containerd's list of variables for shims.
	if err := os.Setenv(shimclient.SizeVariable, strconv.Itoa(c.cfg.Containerd.PodsPerShim)); err != nil {
		return fmt.Errorf("set environment of shims: %w", err)
	}
	// The plugins' context ends after they were closed. Their logger has a higher level,
	// because they log 80 times "loading plugin".
	inner, cancel := context.WithCancel(quiet(context.WithoutCancel(ctx)))
	defer cancel()
	c.logger.Store(log.G(inner).Logger)
	dropIns, err := readDropIns(c.cfg.Containerd.ConfigDir)
	if err != nil {
		return err
	}
	conf, runtimes, err := c.prepareRuntimes(ctx, c.runtimeTrial(), dropIns)
	if err != nil {
		return err
	}
	c.runtimes.Store(runtimes)
	if err := server.CreateTopLevelDirectories(conf); err != nil {
		return fmt.Errorf("create directories of containerd: %w", err)
	}
	if err := runtimes.tellShims(); err != nil {
		return err
	}
	killHangingShims(ctx, conf)
	inner = context.WithValue(inner, keepSandboxesKey{}, &c.keepsSandboxes)
	inner = context.WithValue(inner, imageVolumesKey{}, imageVolumes{socket: c.cfg.Paths().ContainerdSocket, claimPaths: c.in.ClaimPaths})
	restore := klogVerbosity()
	srv, err := server.New(c.withClusterImages(inner, source), conf)
	restore()
	if err != nil {
		return supervisor.RestartRequired(fmt.Errorf("initialise plugins of containerd: %w", err))
	}
	defer srv.Stop()
	if err := srv.Start(inner); err != nil {
		return supervisor.RestartRequired(fmt.Errorf("start containerd: %w", err))
	}
	// containerd creates its sockets with mode 0660.
	for _, socket := range []string{p.ContainerdSocket, p.ContainerdSocket + ".ttrpc"} {
		if err := os.Chmod(socket, 0o600); err != nil {
			return supervisor.RestartRequired(fmt.Errorf("restrict socket of containerd: %w", err))
		}
	}
	srv.Wait()
	conn, err := grpc.NewClient("unix://"+p.ContainerdSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return supervisor.RestartRequired(fmt.Errorf("connect to containerd: %w", err))
	}
	defer conn.Close()
	err = removeForgotten(ctx, conn)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return supervisor.RestartRequired(err)
	}
	c.conn.Store(conn)
	defer c.conn.Store(nil)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { layers.Repair(ctx, p.ContainerdSocket, string(c.cfg.Containerd.Snapshotter)) })
	wg.Go(func() { runtimes.run(ctx) })
	wg.Go(func() { c.reportDropIns(ctx, dropIns) })
	wg.Go(func() { reportShims(ctx, p.ContainerdState) })
	c.hosts.watch(ctx)
	return nil
}

// Message names the runtime with which new pods start.
func (c *Containerd) Message() string {
	runtimes := c.runtimes.Load()
	if runtimes == nil {
		return ""
	}
	return runtimes.message()
}

// Ready returns nil if the CRI reports that pods can run.
func (c *Containerd) Ready(ctx context.Context) error {
	conn := c.conn.Load()
	if conn == nil {
		return ErrNotStarted
	}
	status, err := cri.NewRuntimeServiceClient(conn).Status(ctx, &cri.StatusRequest{})
	if err != nil {
		return fmt.Errorf("get status of containerd: %w", err)
	}
	for _, condition := range status.GetStatus().GetConditions() {
		if condition.Type == cri.RuntimeReady && !condition.Status {
			return fmt.Errorf("containerd is not ready: %s %s", condition.Reason, condition.Message)
		}
	}
	return nil
}

// prepare does what containerd's main function does before it creates the server.
func prepare(ctx context.Context, p config.Paths) error {
	for _, dir := range []string{p.ContainerdRoot, filepath.Dir(p.ContainerdSocket), p.CNIConf} {
		if err := atomicfile.MkdirAll(dir, 0o711); err != nil {
			return fmt.Errorf("create directories of containerd: %w", err)
		}
	}
	// `kelp ctr run` finds its shim in PATH, and plugins find their helper programs there.
	if path := os.Getenv("PATH"); !slices.Contains(filepath.SplitList(path), p.Bin) {
		if err := os.Setenv("PATH", strings.Join([]string{p.Bin, path}, string(os.PathListSeparator))); err != nil {
			return fmt.Errorf("add %s to PATH: %w", p.Bin, err)
		}
	}
	if err := mount.SetTempMountLocation(filepath.Join(p.ContainerdRoot, "tmpmounts")); err != nil {
		return fmt.Errorf("prepare temporary mounts: %w", err)
	}
	warnings, err := mount.CleanupTempMounts(0)
	if err != nil {
		return fmt.Errorf("clean up temporary mounts: %w", err)
	}
	for _, w := range warnings {
		log.G(ctx).WithError(w).Warn("failed to remove temporary mount")
	}
	return nil
}

// klogVerbosity returns a function that restores klog's verbosity, which the CRI plugin
// changes to containerd's log level.
func klogVerbosity() (restore func()) {
	flags := flag.NewFlagSet("klog", flag.ContinueOnError)
	klog.InitFlags(flags)
	v := flags.Lookup("v")
	before := v.Value.String()
	return func() {
		if err := v.Value.Set(before); err != nil {
			panic(err) // a value that was read from the same flag
		}
	}
}
