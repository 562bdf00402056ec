package join

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// requestTimeout is the maximum duration of a request. A server that starts delays its response
	// for startTimeout.
	requestTimeout = 15 * time.Second
	// maxResponse is the maximum size of a response, in bytes.
	maxResponse = 1 << 20
)

// RejectedError is the response of a server to a request that no retry can help.
type RejectedError struct {
	Server  string
	Status  int
	Text    string
	code    string // why a certificate was rejected
	removed bool   // see IsRemoved
}

// Error returns the server and its reason.
func (e *RejectedError) Error() string {
	return fmt.Sprintf("server %s rejected the request: %s", e.Server, e.Text)
}

// ErrOtherCluster reports a server whose CA is not the one in the token.
var ErrOtherCluster = errors.New("its CA does not match the token: use a token of this server's cluster, and check that no proxy intercepts TLS")

// Client sends requests to one server.
type Client struct {
	server string
	peer   peer.Client
}

// FetchCA returns the CA of a server, PEM, without sending anything secret. If the token has a
// hash, the CA is verified with it. Otherwise verified is false, and the caller trusts whichever
// server responded.
func FetchCA(ctx context.Context, server string, t token.Token) (ca []byte, verified bool, err error) {
	insecure := peer.New("https://"+server, &tls.Config{InsecureSkipVerify: true}, requestTimeout) // the response is verified below
	insecure.Limit = maxBody
	ca, err = insecure.Read(ctx, http.MethodGet, "/cacerts", nil)
	if err != nil {
		return nil, false, fmt.Errorf("get CA of server %s: %w", server, err)
	}
	chain, err := pki.ParseChain(ca)
	if err != nil {
		return nil, false, fmt.Errorf("get CA of server %s: %w", server, err)
	}
	if t.Hash == "" {
		return ca, false, nil
	}
	if ca = pki.TrustedCAs(chain, t.Hash); ca == nil {
		return nil, false, fmt.Errorf("server %s belongs to another cluster: %w", server, ErrOtherCluster)
	}
	return ca, true, nil
}

// NewClient returns a client that identifies itself with the token, or with the certificate of config if
// the token is empty. Its requests share a connection, so that a load balancer sends them to the server
// whose generation was checked.
func NewClient(server string, config *tls.Config, t token.Token) *Client {
	connection := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: config}}
	return &Client{server, peer.Client{HTTP: connection, Token: t.Text(), Limit: maxResponse}.At(server)}
}

// Close closes idle connections.
func (c *Client) Close() { c.peer.HTTP.CloseIdleConnections() }

// Cluster returns the cluster's settings, CAs and servers.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	var response Cluster
	return response, c.do(ctx, http.MethodGet, clusterPath, nil, &response)
}

// Node returns a node's certificates.
func (c *Client) Node(ctx context.Context, want NodeRequest) (NodeResponse, error) {
	var response NodeResponse
	return response, c.do(ctx, http.MethodPost, nodePath, want, &response)
}

// Server returns the keys that all servers of the cluster share.
func (c *Client) Server(ctx context.Context, want ServerRequest) (ServerResponse, error) {
	var response ServerResponse
	return response, c.do(ctx, http.MethodPost, serverPath, want, &response)
}

// do sends a request. The error is a RejectedError if a retry cannot help.
func (c *Client) do(ctx context.Context, method, path string, body, response any) error {
	err := c.peer.Call(ctx, method, path, body, response)
	if refused, ok := errors.AsType[*peer.StatusError](err); ok {
		switch refused.Status {
		case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
			var details errorResponse
			_ = json.Unmarshal(refused.Body, &details) // other programs may respond without JSON
			return &RejectedError{Server: c.server, Status: refused.Status, Text: refused.Error(), code: details.Code, removed: details.Removed}
		case http.StatusNotFound:
			return &RejectedError{Server: c.server, Status: refused.Status, Text: "it is not a kelp server, or its version has no join API"}
		}
	}
	return nameServer(c.server, err)
}

// nameServer adds the server to the error of a request, if there is one.
func nameServer(server string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, peer.ErrUnreachable):
		return fmt.Errorf("connect to server %s: %w", server, explainClock(err, time.Now()))
	}
	return fmt.Errorf("server %s: %w", server, err)
}

// explainClock returns a clearer error if a server's certificate is not valid at this machine's
// time.
func explainClock(err error, now time.Time) error {
	var invalid x509.CertificateInvalidError
	if !errors.As(err, &invalid) || invalid.Reason != x509.Expired || invalid.Cert == nil {
		return err
	}
	return fmt.Errorf("its certificate is valid from %s to %s, but the clock of this machine is at %s: set the clocks of both machines",
		invalid.Cert.NotBefore.UTC().Format(time.RFC3339), invalid.Cert.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
}
