package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

// serversAge is how long the list of servers is used. Many requests can follow each other.
const serversAge = 5 * time.Second

// Nodes sends requests to any node.
type Nodes struct {
	own     Client // for this server, which is tried first
	servers func(context.Context) ([]string, error)

	mu        sync.Mutex
	addresses []string
	listed    time.Time
}

// NewNodes returns a client that authenticates with config. The function servers returns the API
// servers as host:port.
func NewNodes(config *rest.Config, servers func(context.Context) ([]string, error)) (*Nodes, error) {
	own, err := ForConfig(config)
	return &Nodes{own: own, servers: servers}, err
}

// Do is like Open, and returns the whole body of the response.
func (n *Nodes) Do(ctx context.Context, method, path string) (string, error) {
	return n.Send(ctx, method, path, nil)
}

// Send is Do with a body.
func (n *Nodes) Send(ctx context.Context, method, path string, body []byte) (answer string, err error) {
	err = n.try(ctx, func(server Client) error {
		text, err := server.Read(ctx, method, path, raw(body))
		if err == nil {
			answer = strings.TrimSpace(string(text))
		}
		return err
	})
	return answer, err
}

// Open sends a request and returns the body of the response, which the caller closes. The path
// contains the name of the node. If no server reaches the node, the error is ErrUnreachable.
func (n *Nodes) Open(ctx context.Context, method, path string) (answer io.ReadCloser, err error) {
	err = n.try(ctx, func(server Client) error {
		res, err := server.Open(ctx, method, path, nil)
		if err == nil {
			answer = res.Body
		}
		return err
	})
	return answer, err
}

// try calls send for one server after the other, until one reaches the node.
func (n *Nodes) try(ctx context.Context, send func(Client) error) error {
	unreachable := ErrUnreachable
	for i, server := 0, n.own; ; i++ {
		err := send(server)
		status, responded := errors.AsType[*StatusError](err)
		cannotForward := responded && status.Status == http.StatusNotFound // no tunnel, or an old server
		switch {
		case errors.Is(err, ErrUnreachable):
			unreachable = fmt.Errorf("%w; %w", unreachable, err)
		case !cannotForward:
			return err
		}
		addresses, err := n.listServers(ctx)
		if err != nil {
			return err
		}
		if i >= len(addresses) {
			return unreachable
		}
		server = n.own.At(addresses[i])
	}
}

func (n *Nodes) listServers(ctx context.Context) ([]string, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.listed) < serversAge {
		return n.addresses, nil
	}
	addresses, err := n.servers(ctx)
	if err == nil {
		n.addresses, n.listed = addresses, time.Now()
	}
	return addresses, err
}
