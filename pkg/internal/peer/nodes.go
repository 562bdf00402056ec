// Package nodeclient sends requests to the kelp process on any node. Servers forward them through
// the tunnels of agents.
package nodeclient

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"k8s.io/client-go/rest"
)

const (
	// dialTimeout bounds the connection to a server that may be down.
	dialTimeout = 5 * time.Second
	// serversAge is how long the list of servers is used. Many requests can follow each other.
	serversAge = 5 * time.Second
)

// ErrUnreachable is returned when no server has a connection to the node.
var ErrUnreachable = errors.New("node is unreachable")

// Client sends requests to nodes.
type Client struct {
	http    *http.Client
	own     string // the base URL of this server, which is tried first
	servers func(context.Context) ([]string, error)

	mu     sync.Mutex
	others []string // base URLs of the servers
	listed time.Time
}

// New returns a client that authenticates with config. The function servers returns the API servers
// as host:port.
func New(config *rest.Config, servers func(context.Context) ([]string, error)) (*Client, error) {
	config = rest.CopyConfig(config)
	config.Dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return nil, fmt.Errorf("create client for nodes: %w", err)
	}
	return &Client{http: client, own: config.Host, servers: servers}, nil
}

// Do is like Open, and returns the whole body of the response.
func (c *Client) Do(ctx context.Context, method, path string) (answer string, err error) {
	err = c.try(ctx, method, path, func(b body) (err error) {
		answer, err = b.text()
		return err
	})
	return answer, err
}

// Open sends a request without a body and returns the body of the response, which the caller closes.
// The path contains the name of the node. Open tries the servers one after the other until one
// reaches the node.
func (c *Client) Open(ctx context.Context, method, path string) (answer io.ReadCloser, err error) {
	err = c.try(ctx, method, path, func(b body) error {
		answer = b
		return nil
	})
	return answer, err
}

// try sends a request to the servers until accept takes the body of a successful response.
func (c *Client) try(ctx context.Context, method, path string, accept func(body) error) error {
	unreachable := ErrUnreachable
	for i, server := 0, c.own; ; i++ {
		status, problem, err := c.send(ctx, method, server+path, accept)
		switch {
		case errors.Is(err, errTooLong):
			return err
		case err != nil:
			unreachable = fmt.Errorf("%w; %w", unreachable, err)
		case status == http.StatusOK:
			return nil
		case status == http.StatusMethodNotAllowed:
			return errors.New("not supported by the version of kelp on the node: upgrade it")
		case status != http.StatusNotFound:
			return errors.New(problem)
		}
		others, err := c.listServers(ctx)
		if err != nil {
			return err
		}
		if i >= len(others) {
			return unreachable
		}
		server = others[i]
	}
}

// listServers returns the base URLs of all servers.
func (c *Client) listServers(ctx context.Context) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.listed) < serversAge {
		return c.others, nil
	}
	addresses, err := c.servers(ctx)
	if err != nil {
		return nil, err
	}
	c.others, c.listed = nil, time.Now()
	for _, address := range addresses {
		c.others = append(c.others, "https://"+address)
	}
	return c.others, nil
}

func (c *Client) send(ctx context.Context, method, target string, accept func(body) error) (status int, problem string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, target, http.NoBody)
	if err != nil {
		return 0, "", fmt.Errorf("send request to %s: %w", target, err)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return 0, "", err
	}
	b := body{ReadCloser: res.Body, host: req.URL.Host}
	if res.StatusCode == http.StatusOK {
		return res.StatusCode, "", accept(b)
	}
	problem, err = b.text()
	return res.StatusCode, problem, err
}
