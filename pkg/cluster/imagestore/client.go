package imagestore

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	// connectTimeout limits the connection to a server, and then the TLS handshake.
	connectTimeout = 5 * time.Second
	// silenceTimeout is when a silent server gets a ping, and how long it has to respond. Requests have
	// no other limit, because a large blob takes minutes.
	silenceTimeout = 15 * time.Second
)

// errOldServer reports a server that does not know the paths of this package.
var errOldServer = errors.New("its version of kelp cannot store images")

// peer is a server of the cluster.
type peer struct {
	name string
	url  string // empty for the one in this machine's kubeconfig
}

// otherServers returns the servers except this one. With onlyMembers it omits those that a restore or
// a reset has left behind: they are registered, but not members of etcd.
func otherServers(cfg config.Config, onlyMembers bool) ([]peer, error) {
	known, _, err := membership.Read(cfg.Paths())
	if onlyMembers && cfg.Datastore.Endpoint == "" {
		known.Servers = known.Members()
	}
	var list []peer
	for _, s := range known.Servers {
		list = append(list, peer{s.Name, "https://" + s.API})
	}
	return list, err
}

// client sends requests to servers. Each has a connection of its own: so it uses the current
// certificates, a download does not delay other requests, and nothing stays open.
type client struct {
	paths       config.Paths
	certificate string // its name in package pki
}

// get decodes the response to a request for a path.
func (c client) get(ctx context.Context, from peer, path string, into any) error {
	response, err := c.do(ctx, from, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(response.Body).Decode(into)
}

// do sends a request, with a body as JSON unless it is nil. An error status is returned as an error.
func (c client) do(ctx context.Context, to peer, method, path string, body any) (*http.Response, error) {
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	if to.url == "" {
		own, err := kubeclient.Config(pki.KubeconfigOf(c.paths, c.certificate))
		if err != nil {
			return nil, err
		}
		to.url = own.Host
	}
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return nil, fmt.Errorf("encode request: %w", err)
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, to.url+path, bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("create request: %w", err)
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return nil, fmt.Errorf("no response: %w", failed.Err)
	}
	if err != nil || response.StatusCode < http.StatusBadRequest {
		return response, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, errOldServer
	}
	reason, _ := io.ReadAll(io.LimitReader(response.Body, 4<<10)) // a part is better than nothing
	return nil, errors.New(printable.Line(string(reason)))
}

func (c client) transport() (*http.Transport, error) {
	ca, err := os.ReadFile(pki.CAFiles(c.paths, pki.ServerCA).Cert)
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	files := pki.FilesOf(c.paths, c.certificate)
	own, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s: %w", c.certificate, err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return &http.Transport{
		DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext, TLSHandshakeTimeout: connectTimeout, DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS12, VerifyConnection: pki.VerifyAPIServer},
		ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: silenceTimeout, PingTimeout: silenceTimeout},
	}, nil
}
