package links

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The usual paths.
const (
	CNIConf          = "/etc/cni/net.d"
	CNIBin           = "/opt/cni/bin"
	ContainerdSocket = "/run/containerd/containerd.sock"
	NRISocket        = "/run/nri/nri.sock"
)

// interval is short, because a newly installed dockerd uses any socket at containerd's usual path.
const interval = 2 * time.Second

// pluginsInterval is longer, because each attempt on a full disk reads and writes megabytes.
const pluginsInterval = time.Minute

// Links keeps the usual paths up to date.
type Links struct {
	root     string // of the file system
	paths    config.Paths
	network  bool // whether pods use kelp's network
	external bool // whether they run in a runtime of the host
	failure  atomic.Pointer[error]

	copied     []byte // the CNI configuration that a runtime of the host has got
	pluginsErr error  // of the last attempt to add the plugins
	pluginsAt  time.Time
}

// New returns the Links of a node.
func New(cfg config.Config) *Links {
	return &Links{root: "/", paths: cfg.Paths(), network: cfg.Network.Backend != config.BackendNone, external: cfg.Containerd.External()}
}

// Run updates the paths until ctx ends. Then it removes the links to the sockets.
func (l *Links) Run(ctx context.Context) error {
	loop := poll.Loop{Every: interval, Report: func(err error) { l.failure.Store(&err) }}
	err := loop.Run(ctx, func(context.Context) error { return l.update() })
	return errors.Join(err, l.sockets(false))
}

// Ready returns an error if new pods do not get kelp's network. The embedded containerd needs none of
// the paths, but other software can add a network through the link.
func (l *Links) Ready(context.Context) error {
	failure := l.failure.Load()
	switch {
	case failure == nil:
		return errors.New("the paths have not been linked yet")
	case l.external, errors.Is(*failure, errOtherNetwork):
		return *failure
	}
	return nil
}

// Message names the paths that do not lead to kelp's.
func (l *Links) Message() string {
	if failure := l.failure.Load(); failure != nil && *failure != nil {
		return strings.ReplaceAll((*failure).Error(), "\n", "; ")
	}
	return ""
}

func (l *Links) update() error {
	shared := l.external || l.otherRuntime()
	sockets := l.sockets(!shared)
	if !l.network {
		return sockets
	}
	if time.Since(l.pluginsAt) > pluginsInterval {
		l.pluginsErr, l.pluginsAt = l.linkPlugins(), time.Now()
	}
	if l.external {
		return errors.Join(sockets, l.pluginsErr, l.copyConfiguration())
	}
	return errors.Join(sockets, l.pluginsErr, l.linkConfiguration(shared))
}

// otherRuntime reports whether a program that uses the usual sockets is installed. It may be stopped.
func (l *Links) otherRuntime() bool {
	for _, dir := range []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/opt/bin"} {
		for _, program := range []string{"containerd", "dockerd", "crio"} {
			if atomicfile.Exists(l.at(dir, program)) {
				return true
			}
		}
	}
	return atomicfile.Exists(l.at("/snap/docker"))
}

func (l *Links) at(parts ...string) string { return filepath.Join(l.root, filepath.Join(parts...)) }
