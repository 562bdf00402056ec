package join

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/token"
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
	bearer string // the token, empty if the client uses a certificate
	http   *http.Client
}

// FetchCA returns the CA of a server, PEM, without sending anything secret. If the token has a
// hash, the CA is verified with it. Otherwise verified is false, and the caller trusts whichever
// server responded.
func FetchCA(ctx context.Context, server string, t token.Token) (ca []byte, verified bool, err error) {
	// The response is verified below.
	insecure := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer insecure.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+server+"/cacerts", nil)
	if err != nil {
		return nil, false, fmt.Errorf("get CA of server %s: %w", server, err)
	}
	res, err := insecure.Do(req)
	if err != nil {
		return nil, false, fmt.Errorf("get CA of server %s: %w", server, err)
	}
	defer res.Body.Close()
	ca, err = io.ReadAll(io.LimitReader(res.Body, maxBody))
	if err == nil && res.StatusCode != http.StatusOK {
		err = errors.New(res.Status)
	}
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

// NewClient returns a client that trusts only the given CA, PEM. It identifies itself with the
// token, or with the certificate if the token is empty.
func NewClient(server string, ca []byte, t token.Token, certificate *tls.Certificate) (*Client, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(ca) {
		return nil, errors.New("read the cluster's CA: no certificate found")
	}
	cfg := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12, VerifyConnection: pki.VerifyAPIServer}
	if certificate != nil && t.Secret == "" {
		cfg.Certificates = []tls.Certificate{*certificate}
	}
	return &Client{server: server, bearer: t.Text(), http: &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: cfg}}}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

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

func (c *Client) do(ctx context.Context, method, path string, body, response any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, method, "https://"+c.server+path, bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("connect to server %s: %w", c.server, err)
	}
	if c.bearer != "" {
		req.Header.Set("Authorization", "Bearer "+c.bearer)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return fmt.Errorf("connect to server %s: %w", c.server, explainClock(err, time.Now()))
	}
	defer res.Body.Close()
	reply, err := io.ReadAll(io.LimitReader(res.Body, maxResponse))
	if err != nil {
		return fmt.Errorf("read response of server %s: %w", c.server, err)
	}
	if res.StatusCode == http.StatusOK {
		if err := json.Unmarshal(reply, response); err != nil {
			return fmt.Errorf("decode response of server %s: %w", c.server, err)
		}
		return nil
	}
	return c.errorOf(res, reply)
}

// errorOf returns the error in a response, a RejectedError if a retry cannot help.
func (c *Client) errorOf(res *http.Response, reply []byte) error {
	var problem struct {
		Error, Message, Code string
		Removed              bool
	}
	_ = json.Unmarshal(reply, &problem) // other programs may respond without JSON
	reason := problem.Error + problem.Message
	if reason == "" {
		reason = res.Status
	}
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden:
		return &RejectedError{Server: c.server, Status: res.StatusCode, Text: reason, code: problem.Code, removed: problem.Removed}
	case http.StatusNotFound:
		return &RejectedError{Server: c.server, Status: res.StatusCode, Text: "it is not a kelp server, or its version has no join API"}
	}
	return fmt.Errorf("server %s: %s", c.server, reason)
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
