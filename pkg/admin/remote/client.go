package remote

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const connectTimeout = 10 * time.Second

// Errors of Run after which the rest of the API may still serve the user.
var (
	ErrForbidden   = errors.New("the user of the kubeconfig is not allowed to run it")
	ErrUnsupported = errors.New("the server runs an older version of kelp, or none")
)

// Errors of Run that can end by themselves.
var (
	ErrUnavailable = errors.New("the API server is unavailable")
	ErrNotRun      = errors.New("the API server responds, but could not run the command")
)

// Client runs commands with the credentials of a user.
type Client struct {
	Config    *rest.Config
	Namespace string // of the kubeconfig's context
	server    peer.Client
}

// Connect merges kubeconfigs as kubectl does, and returns a client for a context, or for the current
// one. Unlike kubectl, it has no default server.
func Connect(files []string, contextName string) (Client, error) {
	c, err := connect(&clientcmd.ClientConfigLoadingRules{Precedence: files}, contextName)
	if clientcmd.IsEmptyConfig(err) {
		err = errors.New("it does not exist, or has no current context")
	}
	if err != nil {
		return c, hint.Wrap(fmt.Errorf("read kubeconfig %s: %w", strings.Join(files, ", "), err), "on a server, use sudo, or print one with: sudo kelp kubeconfig")
	}
	return c, nil
}

func connect(rules *clientcmd.ClientConfigLoadingRules, contextName string) (c Client, err error) {
	merged, err := rules.Load()
	if err != nil {
		return c, err
	}
	selected := clientcmd.NewNonInteractiveClientConfig(*merged, contextName, &clientcmd.ConfigOverrides{}, rules)
	if c.Config, err = selected.ClientConfig(); err != nil {
		return c, err
	}
	if c.Namespace, _, err = selected.Namespace(); err != nil {
		return c, err
	}
	c.Config.QPS, c.Config.Dial = -1, (&net.Dialer{Timeout: connectTimeout}).DialContext
	server, _, err := rest.DefaultServerUrlFor(c.Config)
	if err != nil {
		return c, err
	}
	c.server.URL = strings.TrimSuffix(server.String(), "/")
	c.server.HTTP, err = rest.HTTPClientFor(c.Config) // peer.ForConfig would ignore the user's proxy
	return c, err
}

// Run runs a command on the server that responds. The result is safe to print.
func (c Client) Run(ctx context.Context, r Request) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout+runTimeout)
	defer cancel()
	var got Result
	err := c.server.Call(ctx, http.MethodPost, r.Path()+"?"+r.Options.Encode(), nil, &got)
	if err == nil && got.Server == "" {
		err = peer.ErrUnsupported
	}
	if err != nil {
		return Result{}, fmt.Errorf("run kelp %s at %s: %w", r.Command, c.server.URL, explain(err, r))
	}
	return Result{Server: printable.Line(got.Server), Stdout: printable.Text(got.Stdout), Stderr: printable.Text(got.Stderr), Status: got.Status}, nil
}

func explain(err error, r Request) error {
	status := 0
	wasNotRun := false
	if response, ok := errors.AsType[*peer.StatusError](err); ok {
		status = response.Status
		wasNotRun = status == http.StatusServiceUnavailable && bytes.HasPrefix(response.Body, []byte(failurePrefix))
	}
	switch {
	case status == http.StatusUnauthorized:
		return hint.New("the server rejects the credentials of the kubeconfig", "they may have expired; on a server: sudo kelp kubeconfig")
	case status == http.StatusForbidden:
		return hint.Wrap(ErrForbidden, "use sudo on a server, the administrator's kubeconfig, or a ClusterRole with the verb post for "+r.Path())
	case errors.Is(err, peer.ErrUnsupported):
		return hint.Wrap(ErrUnsupported, "check the context of the kubeconfig, or use sudo on a server")
	case wasNotRun:
		return hint.Wrap(fmt.Errorf("%w: %w", ErrNotRun, err), "kubectl needs no process on the server; look for the cause with: kubectl get events -A")
	case errors.Is(err, peer.ErrUnreachable), status >= http.StatusTooManyRequests:
		return hint.Wrap(fmt.Errorf("%w: %w", ErrUnavailable, err), "to find out why, use sudo on a server: sudo kelp doctor")
	}
	return err
}
