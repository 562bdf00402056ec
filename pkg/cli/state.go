package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
)

// requestTimeout limits each request to the datastore or the API.
const requestTimeout = 15 * time.Second

// withState calls do with the cluster's state, for at most requestTimeout. It returns an error if
// the user is not root or the machine is not a server.
func withState(c *cli.Context, do func(context.Context, config.Config, *state.Store) error) error {
	cfg, err := loadOnServer(c)
	if err != nil {
		return err
	}
	documents := state.Open(cfg)
	defer documents.Close()
	ctx, cancel := context.WithTimeout(c.Context, requestTimeout)
	defer cancel()
	return explainTimeout(do(ctx, cfg, documents))
}

// loading returns an action that loads the configuration and passes it to do.
func loading(load func(*cli.Context) (config.Config, error), do func(*cli.Context, config.Config) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		cfg, err := load(c)
		if err != nil {
			return err
		}
		return do(c, cfg)
	}
}

// loadOnServer is loadAsRoot for commands that run only on servers.
func loadOnServer(c *cli.Context) (config.Config, error) {
	cfg, err := loadAsRoot(c)
	if err != nil {
		return cfg, err
	}
	if _, err := os.Stat(cfg.Paths().TokenFile); errors.Is(err, fs.ErrNotExist) {
		return cfg, errNotServer
	}
	return cfg, nil
}

var errNotServer = hint.New("this machine is not a server of a cluster", "run this on a server, as root")

// untilInterrupt returns a context that also ends with SIGINT or SIGTERM.
func untilInterrupt(c *cli.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(c.Context, os.Interrupt, syscall.SIGTERM)
}

// explainTimeout replaces the error of an expired context.
func explainTimeout(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return hint.New("the datastore does not respond", "kelp status shows whether kelp server runs")
	}
	return err
}

// apiClient returns a client with kelp's own certificate, because a kubeconfig of the user can be
// for another cluster.
func apiClient(cfg config.Config) (kubernetes.Interface, error) {
	path := pki.KubeconfigOf(cfg.Paths(), pki.Kelp)
	if _, err := os.Stat(path); err != nil {
		return nil, errNotServer
	}
	rest, err := kubeclient.Config(path)
	if err != nil {
		return nil, err
	}
	rest.Timeout = requestTimeout
	clients, err := kubeclient.For(rest)
	return clients.Kube, err
}
