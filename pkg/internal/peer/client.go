package peer

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// connectTimeout limits the connection to a server that may be down.
	connectTimeout = 5 * time.Second
	// silenceTimeout is when a silent server gets a ping, and how long it has to respond.
	silenceTimeout = 15 * time.Second
	// maxResponse is the default of Client.Limit.
	maxResponse = 64 << 20
)

// Client sends requests to one kelp process.
type Client struct {
	URL   string // to which paths are appended
	HTTP  *http.Client
	Token string // sent as a bearer token, unless it is empty
	Limit int64  // of a response that is read into memory, in bytes; the default is 64 MiB
}

// New returns a client for a URL. Each request has a connection of its own, so a download does not
// delay other requests, and nothing stays open. With a timeout of 0, a request lasts as long as the
// peer responds to pings.
func New(url string, config *tls.Config, timeout time.Duration) Client {
	connect := cmp.Or(timeout, connectTimeout)
	return Client{URL: url, HTTP: &http.Client{Timeout: timeout, Transport: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: connect}).DialContext,
		TLSClientConfig:     config.Clone(),
		TLSHandshakeTimeout: connect,
		DisableKeepAlives:   true,
		ForceAttemptHTTP2:   true,
		HTTP2:               &http.HTTP2Config{SendPingTimeout: silenceTimeout, PingTimeout: silenceTimeout},
	}}}
}

// ForConfig returns a client for the server and the identity of a kubeconfig. It is for long use: it
// keeps its connections, and reads renewed certificates.
func ForConfig(config *rest.Config) (Client, error) {
	config = rest.CopyConfig(config)
	config.Dial, config.Proxy = (&net.Dialer{Timeout: connectTimeout}).DialContext, http.ProxyURL(nil)
	client, err := rest.HTTPClientFor(config)
	if err != nil {
		return Client{}, fmt.Errorf("create client for %s: %w", config.Host, err)
	}
	return Client{URL: config.Host, HTTP: client}, nil
}

// ForSocket returns a client for a unix socket.
func ForSocket(path string) Client {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	return Client{URL: "http://kelp", HTTP: &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}}
}

// At returns the client for the server at host:port.
func (c Client) At(address string) Client {
	c.URL = "https://" + address
	return c
}

// raw is a request that is sent as it is.
type raw []byte

// encode returns the body of a request: a reader or raw bytes as they are, and all else as JSON.
func encode(request any) (io.Reader, error) {
	switch r := request.(type) {
	case nil:
		return http.NoBody, nil
	case raw:
		return bytes.NewReader(bytes.Clone(r)), nil // the transport can read it after the response
	case io.Reader:
		return r, nil
	}
	var text bytes.Buffer
	err := json.NewEncoder(&text).Encode(request)
	return &text, err
}

// Open sends a request, as JSON unless it is nil or a reader, and returns a successful response. The caller
// closes its body. Other responses are a *StatusError. No error contains the URL, which can have a grant.
func (c Client) Open(ctx context.Context, method, path string, request any) (*http.Response, error) {
	content, err := encode(request)
	if err != nil {
		return nil, fmt.Errorf("encode request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, method, c.URL+path, content)
	if err != nil {
		return nil, fmt.Errorf("create request: %w", cmp.Or(errors.Unwrap(err), err))
	}
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	res, err := c.HTTP.Do(req)
	if err != nil {
		return nil, noResponse{errors.Unwrap(err)} // always a *url.Error
	}
	if res.StatusCode >= http.StatusMultipleChoices {
		defer res.Body.Close()
		return nil, statusError(res)
	}
	res.Body = body{res.Body, req.URL.Host}
	return res, nil
}

// Read is like Open, and returns the whole body of the response.
func (c Client) Read(ctx context.Context, method, path string, request any) ([]byte, error) {
	res, err := c.Open(ctx, method, path, request)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	limit := cmp.Or(c.Limit, maxResponse)
	text, err := io.ReadAll(io.LimitReader(res.Body, limit+1))
	if int64(len(text)) > limit {
		return nil, fmt.Errorf("%w: the limit is %s", errTooLong, printable.Size(limit))
	}
	return text, err
}

// Call is like Open, and decodes the JSON of the response into response, unless that is nil.
func (c Client) Call(ctx context.Context, method, path string, request, response any) error {
	text, err := c.Read(ctx, method, path, request)
	if err != nil || response == nil {
		return err
	}
	if err := json.Unmarshal(text, response); err != nil {
		return fmt.Errorf("decode response: %w", err)
	}
	return nil
}

// body is the body of a response.
type body struct {
	io.ReadCloser
	host string
}

// Read implements io.Reader. Its errors name the peer.
func (b body) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = noResponse{fmt.Errorf("read response of %s: %w", b.host, err)}
	}
	return n, err
}
