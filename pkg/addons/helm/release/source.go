package release

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// MaxArchive is the limit for the archive of a chart, in bytes.
	MaxArchive = 50 << 20
	// maxIndex is that for the index of a repository.
	maxIndex = 200 << 20
)

// Source says where a chart is.
type Source struct {
	// Archive is the chart itself, as a .tgz file. The other fields are for charts to download.
	Archive []byte `json:"archive,omitempty"`
	// Stream replaces Archive for files of servers, which are too large for the memory of kelp.
	Stream io.Reader `json:"-"`

	Chart   string `json:"chart"` // name in the repository, or the URL of an archive or OCI chart
	Version string `json:"version,omitempty"`
	Repo    string `json:"repo,omitempty"` // URL of the repository

	CA            string `json:"ca,omitempty"` // further trusted CA certificates
	SkipTLSVerify bool   `json:"skipTLSVerify,omitempty"`
	PlainHTTP     bool   `json:"plainHTTP,omitempty"` // for OCI registries

	User            string `json:"user,omitempty"`
	Password        string `json:"password,omitempty"`
	PassCredentials bool   `json:"passCredentials,omitempty"` // also to other hosts than that of the repository
	DockerConfig    []byte `json:"dockerConfig,omitempty"`    // credentials for registries, in the format of Docker's config.json
	HostsDir        string `json:"hostsDir,omitempty"`        // containerd's mirrors and credentials
	ClientCert      []byte `json:"clientCert,omitempty"`      // in PEM format, like its key
	ClientKey       []byte `json:"clientKey,omitempty"`

	// Namespace and ClusterDomain complete the names of Services.
	Namespace     string `json:"namespace,omitempty"`
	ClusterDomain string `json:"clusterDomain,omitempty"`
	services      *services
}

const ociScheme = "oci://"

// load returns the chart.
func (s Source) load(ctx context.Context) (*chart.Chart, error) {
	archive, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	loaded, err := loader.LoadArchive(archive)
	if err != nil {
		return nil, fmt.Errorf("read chart archive: %w", err)
	}
	return loaded, nil
}

func (s Source) open(ctx context.Context) (io.Reader, error) {
	switch {
	case s.Stream != nil:
		return s.Stream, nil
	case len(s.Archive) > 0:
		return bytes.NewReader(s.Archive), nil
	}
	archive, err := s.download(ctx)
	return bytes.NewReader(archive), err
}

func (s Source) download(ctx context.Context) ([]byte, error) {
	switch {
	case strings.HasPrefix(s.Chart, ociScheme):
		return s.pull(ctx, s.Chart)
	case strings.HasPrefix(s.Chart, "https://"), strings.HasPrefix(s.Chart, "http://"):
		return s.get(ctx, s.Chart, MaxArchive)
	case strings.HasPrefix(s.Repo, ociScheme):
		return s.pull(ctx, strings.TrimSuffix(s.Repo, "/")+"/"+s.Chart)
	case s.Repo != "":
		return s.fromRepository(ctx)
	}
	return nil, fmt.Errorf("chart %s: set repo, or copy its archive to the charts directory of a server", s.Chart)
}

// fromRepository downloads a chart that the index of the repository lists.
func (s Source) fromRepository(ctx context.Context) ([]byte, error) {
	base, err := url.Parse(s.Repo)
	if err != nil {
		return nil, fmt.Errorf("parse repository URL: %w", err)
	}
	text, err := s.get(ctx, base.JoinPath("index.yaml").String(), maxIndex)
	if err != nil {
		return nil, fmt.Errorf("read index of repository: %w", err)
	}
	found, err := find(text, s.Chart, s.Version)
	if err != nil {
		return nil, fmt.Errorf("repository %s: %w", base.Redacted(), err)
	}
	address, err := base.JoinPath("/").Parse(found.URLs[0])
	if err != nil {
		return nil, fmt.Errorf("repository %s: parse URL of chart: %w", base.Redacted(), err)
	}
	if address.RawQuery == "" {
		address.RawQuery = base.RawQuery // can have a token
	}
	if address.Scheme == "oci" {
		return s.pull(ctx, address.String())
	}
	archive, err := s.get(ctx, address.String(), MaxArchive)
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(archive)
	if want := strings.TrimPrefix(found.Digest, "sha256:"); want != "" && want != hex.EncodeToString(sum[:]) {
		return nil, fmt.Errorf("checksum of %s does not match the index of the repository", address.Redacted())
	}
	return archive, nil
}

// get downloads a file of at most limit bytes.
func (s Source) get(ctx context.Context, address string, limit int64) ([]byte, error) {
	trust, err := s.tlsConfig()
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return nil, err
	}
	req.Header.Set("User-Agent", "kelp")
	if home, err := url.Parse(s.Repo); s.User != "" && err == nil && (s.PassCredentials || s.Repo == "" || home.Host == req.URL.Host) {
		req.SetBasicAuth(s.User, s.Password)
	}
	transport := &http.Transport{TLSClientConfig: trust, ForceAttemptHTTP2: true}
	s.services.route(transport)
	client := &http.Client{Transport: transport}
	defer client.CloseIdleConnections()
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: the server responded with %s", req.URL.Redacted(), res.Status)
	}
	text, err := io.ReadAll(io.LimitReader(res.Body, limit+1))
	if err == nil && int64(len(text)) > limit {
		err = fmt.Errorf("larger than %s", printable.Size(limit))
	}
	if err != nil {
		return nil, fmt.Errorf("download %s: %w", req.URL.Redacted(), err)
	}
	return text, nil
}

// tlsConfig returns the CAs to trust and the client certificate.
func (s Source) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.SkipTLSVerify} //nolint:gosec // the user's choice
	if len(s.ClientCert)+len(s.ClientKey) > 0 {
		pair, err := tls.X509KeyPair(s.ClientCert, s.ClientKey)
		if err != nil {
			return nil, fmt.Errorf("authSecret: tls.crt and tls.key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if s.CA == "" {
		return config, nil
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		return nil, fmt.Errorf("read CAs of the system: %w", err)
	}
	if !pool.AppendCertsFromPEM([]byte(s.CA)) {
		return nil, errors.New("repoCA and repoCAConfigMap contain no certificate in PEM format")
	}
	config.RootCAs = pool
	return config, nil
}
