package join

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	"golang.org/x/time/rate"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/attempts"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
)

const (
	// retryInterval is the pause after all servers failed.
	retryInterval = 300 * time.Millisecond
	// waitLogInterval is the interval between two log messages while no server responds.
	waitLogInterval = 10 * time.Second
)

// Member is a machine that joins a cluster or has joined one. It stores what it knows about the
// cluster below the data directory.
type Member struct {
	paths      config.Paths
	configured string // the server in the configuration, host:port, or ""
	token      token.Token
	tokenOnly  bool // requests are not sent with the node's certificate

	// registered are this machine's addresses in the registry, once FetchCluster has succeeded.
	registered, external []netip.Addr
	providerID           *string // likewise; nil if the server registers none
	statedID             bool    // since this process started: a rejected provider ID is not sent again and again
	fetched              bool
	joined               bool // since this process started
}

// NewMember reads the configured server and token, and what the machine has stored. It returns an
// error if they are not enough to join.
func NewMember(cfg config.Config) (*Member, error) {
	m := &Member{paths: cfg.Paths()}
	if cfg.Server != "" {
		address, err := config.ServerAddress(cfg.Server)
		if err != nil {
			return nil, fmt.Errorf("server: %w", err)
		}
		m.configured = address
	}
	_, known, err := membership.Read(m.paths)
	if err != nil {
		return nil, err
	}
	servers, err := m.Servers()
	if err != nil {
		return nil, err
	}
	t, configured, err := token.FromConfig(cfg)
	if err != nil {
		return nil, err
	}
	m.token = t
	switch {
	case len(servers) == 0:
		return nil, errors.New("no server is configured: set one, such as --server=https://10.0.0.1:6443")
	case !configured && !known:
		return nil, errors.New("no token is configured: set --token-file to a file with a join token; servers store one for agents in " + m.paths.AgentTokenFile)
	}
	return m, nil
}

// Servers returns the API addresses of all known servers, host:port. The configured one is first.
func (m *Member) Servers() ([]string, error) {
	known, _, err := membership.Read(m.paths)
	if err != nil {
		return nil, err
	}
	servers := m.ConfiguredServers()
	for _, s := range membership.APIs(known.Servers) {
		if !slices.Contains(servers, s) {
			servers = append(servers, s)
		}
	}
	return servers, nil
}

// ConfiguredServers returns the server in the configuration, host:port, if there is one.
func (m *Member) ConfiguredServers() []string {
	if m.configured == "" {
		return nil
	}
	return []string{m.configured}
}

// try sends a request to one server after the other, until one responds or ctx ends. A rejection is
// a response, too. Unless the cluster is known, try verifies the CA of each server first.
func (m *Member) try(ctx context.Context, known bool, do func(context.Context, *Client) error) error {
	report := rate.Sometimes{Interval: waitLogInterval}
	for {
		servers, err := m.Servers() // other components may have changed the list
		if err != nil {
			return err
		}
		var problems []error
		for _, server := range servers {
			err := m.request(ctx, server, known, do)
			var rejected *RejectedError
			if err == nil || errors.As(err, &rejected) || errors.Is(err, ErrOtherCluster) {
				return err
			}
			problems = append(problems, err)
		}
		last := errors.New(fmt.Sprint(attempts.Join(problems...))) // no type of one server's error holds for all
		report.Do(func() {
			log.G(ctx).WithError(last).WithField("retry", retryInterval).Info("waiting for a server")
			process.NotifyWaiting("waiting for a server: "+strings.Join(servers, ", "), 3*waitLogInterval)
		})
		poll.Pause(ctx, retryInterval)
		if ctx.Err() != nil {
			return fmt.Errorf("no server responded: %w", last)
		}
	}
}

// request sends a request to one server with this machine's certificate, or with the token if there
// is none or the server rejects it.
func (m *Member) request(ctx context.Context, server string, known bool, do func(context.Context, *Client) error) error {
	ca, err := os.ReadFile(pki.CAFiles(m.paths, pki.ServerCA).Cert)
	switch {
	case errors.Is(err, fs.ErrNotExist) || !known:
		verified := false
		if ca, verified, err = FetchCA(ctx, server, m.token); err != nil {
			return err
		}
		if !verified {
			log.G(ctx).WithField("address", server).Warn("token has no CA hash, trusting the server without verification")
		}
	case err != nil:
		return fmt.Errorf("read the cluster's CA: %w", err)
	}
	send := func(t token.Token, own ...tls.Certificate) error {
		trust, err := pki.ClientTLS(ca, own...)
		if err != nil {
			return err
		}
		c := NewClient(server, trust, t)
		defer c.Close()
		return do(ctx, c)
	}
	// Servers renew an expired certificate if the machine still belongs to the cluster.
	files := pki.FilesOf(m.paths, pki.Kubelet)
	certificate, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err == nil && !m.tokenOnly {
		err := send(token.Token{}, certificate)
		var rejected *RejectedError
		if !errors.As(err, &rejected) || !m.mayUseToken(rejected.code) {
			return err
		}
	}
	return send(m.token)
}

// mayUseToken reports whether to send the token to a server that rejected the certificate with a
// code. A machine that is evicted while it runs cannot join again before it is restarted.
func (m *Member) mayUseToken(code string) bool {
	return m.token.Secret != "" && (code == codeUntrusted || code == codeEvicted && !m.joined)
}

// TLS returns the configuration for connections from this node to servers. It returns an error if
// the node has no valid certificate.
func TLS(paths config.Paths) (*tls.Config, error) {
	asNode, err := pki.LoadClientTLS(paths, pki.Kubelet)
	if err != nil {
		return nil, fmt.Errorf("this node has no valid certificate: %w", err)
	}
	if time.Now().After(asNode.Certificates[0].Leaf.NotAfter) {
		return nil, errors.New("this node has no valid certificate")
	}
	return asNode, nil
}

// TLS is like the function TLS.
func (m *Member) TLS() (*tls.Config, error) { return TLS(m.paths) }
