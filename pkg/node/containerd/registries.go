package containerd

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	"github.com/rancher/wharfie/pkg/registries"
	"go.yaml.in/yaml/v3"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// unknownKey matches the YAML decoder's error for an unknown key.
var unknownKey = regexp.MustCompile(`line (\d+): field (\S+) not found in type \S+`)

// anyLine matches its other errors.
var anyLine = regexp.MustCompile(`line (\d+): (.*)`)

// ParseRegistries parses registries.yaml. The error contains all problems, each with file and
// line.
func ParseRegistries(file string, data []byte) (registries.Registry, error) {
	var reg registries.Registry
	data = textfile.Decode(data)
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	if err := dec.Decode(&reg); err != nil && !errors.Is(err, io.EOF) {
		return reg, errors.Join(locate(file, err)...)
	}
	var doc, second yaml.Node
	if dec.Decode(&second) == nil && len(second.Content) > 0 && second.Content[0].Kind == yaml.MappingNode {
		return reg, fmt.Errorf("%s:%d: unexpected second YAML document; remove the line with ---", file, second.Line)
	}
	if err := yaml.Unmarshal(data, &doc); err != nil {
		return reg, fmt.Errorf("%s: %w", file, err)
	}
	if err := checkPasted(file, &doc); err != nil {
		return reg, err
	}
	return reg, errors.Join(checkRegistries(file, &doc, reg)...)
}

// checkPasted checks the keys and values below a node. In straight quotes, they can contain anything.
func checkPasted(file string, n *yaml.Node) error {
	if err := textfile.CheckPasted(n.Value); err != nil && n.Style == 0 {
		return fmt.Errorf("%s:%d: %w", file, n.Line, err)
	}
	for _, child := range n.Content {
		if err := checkPasted(file, child); err != nil {
			return err
		}
	}
	return nil
}

// locate splits the decoder's error into one error per line of the file.
func locate(file string, err error) []error {
	var typed *yaml.TypeError
	messages := []string{strings.TrimPrefix(err.Error(), "yaml: ")}
	if errors.As(err, &typed) {
		messages = typed.Errors
	}
	var errs []error
	for _, m := range messages {
		if k := unknownKey.FindStringSubmatch(m); k != nil {
			errs = append(errs, fmt.Errorf("%s:%s: unknown key %q", file, k[1], k[2]))
		} else if l := anyLine.FindStringSubmatch(m); l != nil {
			errs = append(errs, fmt.Errorf("%s:%s: %s", file, l[1], l[2]))
		} else {
			errs = append(errs, fmt.Errorf("%s: %s", file, m))
		}
	}
	return errs
}

// checkRegistries finds settings that are valid YAML but cannot work.
func checkRegistries(file string, doc *yaml.Node, reg registries.Registry) []error {
	var errs []error
	at := func(format string, args []any, path ...string) {
		errs = append(errs, fmt.Errorf("%s:%d: "+format, append([]any{file, line(doc, path)}, args...)...))
	}
	if len(reg.Auths) > 0 {
		at("auths is not supported: move the credentials to configs.<host>.auth", nil, "auths")
	}
	for _, name := range sortedKeys(reg.Mirrors) {
		m := reg.Mirrors[name]
		for _, pattern := range sortedKeys(m.Rewrites) {
			if _, err := regexp.Compile(pattern); err != nil {
				at("mirrors.%s.rewrite: %w", []any{name, err}, "mirrors", name, "rewrite", pattern)
			}
		}
		for i, e := range m.Endpoints {
			if _, err := parseEndpoint(e); err != nil {
				at("mirrors.%s: endpoint %d: %w", []any{name, i + 1, err}, "mirrors", name, "endpoint")
			}
		}
	}
	for _, name := range sortedKeys(reg.Configs) {
		c := reg.Configs[name]
		if _, _, err := credentials(c.Auth); err != nil {
			at("configs.%s.auth: %w", []any{name, err}, "configs", name, "auth")
		} else if name == wildcard && c.Auth != nil && c.Auth.IdentityToken != "" {
			at("configs.*.auth: identity_token is for one registry: use its name instead of *", nil, "configs", name, "auth")
		}
		for key, path := range tlsFiles(c.TLS) {
			if _, err := os.Stat(path); path != "" && err != nil {
				at("configs.%s.tls.%s: %w", []any{name, key, err}, "configs", name, "tls", key)
			}
		}
		if c.TLS != nil && (c.TLS.CertFile == "") != (c.TLS.KeyFile == "") {
			at("configs.%s.tls: cert_file and key_file must both be set", []any{name}, "configs", name, "tls")
		}
	}
	return errs
}

// line returns the line of the key at path, or of the nearest key above it.
func line(doc *yaml.Node, path []string) int {
	node, at := doc, 1
	if node.Kind == yaml.DocumentNode && len(node.Content) > 0 {
		node = node.Content[0]
	}
	for _, key := range path {
		i := slices.IndexFunc(node.Content, func(n *yaml.Node) bool { return n.Value == key })
		if node.Kind != yaml.MappingNode || i < 0 || i+1 >= len(node.Content) {
			break
		}
		at, node = node.Content[i].Line, node.Content[i+1]
	}
	return at
}

func tlsFiles(t *registries.TLSConfig) map[string]string {
	if t == nil {
		return nil
	}
	return map[string]string{"ca_file": t.CAFile, "cert_file": t.CertFile, "key_file": t.KeyFile}
}

// parseEndpoint parses the URL of a mirror. As in k3s, the default scheme is https, except for this
// machine with another port than 443.
func parseEndpoint(endpoint string) (*url.URL, error) {
	host := hostOf(endpoint)
	_, port, _ := net.SplitHostPort(host)
	switch {
	case strings.Contains(endpoint, "://"):
	case docker.IsLocalhost(host) && port != "" && port != "443":
		endpoint = "http://" + endpoint
	default:
		endpoint = "https://" + endpoint
	}
	u, err := url.Parse(endpoint)
	if err != nil {
		return nil, fmt.Errorf("parse %q: %w", endpoint, err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
		return nil, fmt.Errorf("%q is not a valid URL: want one like https://mirror.example:5000", endpoint)
	}
	if u.User != nil {
		return nil, fmt.Errorf("%q contains credentials: move them to configs.%s.auth", u.Redacted(), u.Host)
	}
	return u, nil
}

// credentials returns the user and the password, or an identity token without a user.
func credentials(a *registries.AuthConfig) (user, secret string, err error) {
	switch {
	case a == nil:
		return "", "", nil
	case a.IdentityToken != "":
		return "", a.IdentityToken, nil
	case a.Username != "":
		return a.Username, a.Password, nil
	case a.Auth != "":
		raw, err := base64.StdEncoding.DecodeString(a.Auth)
		user, password, found := strings.Cut(string(raw), ":")
		if err != nil || !found {
			return "", "", errors.New("auth is not user:password in base64")
		}
		return user, password, nil
	case a.Password != "":
		return "", "", errors.New("password without username")
	}
	return "", "", nil
}

// tlsConfig returns the settings for connections to a registry.
func tlsConfig(t *registries.TLSConfig) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if t == nil {
		return c, nil
	}
	c.InsecureSkipVerify = t.InsecureSkipVerify //nolint:gosec // the user's choice
	if t.CAFile != "" {
		text, err := os.ReadFile(t.CAFile)
		if err != nil {
			return nil, fmt.Errorf("read ca_file: %w", err)
		}
		if c.RootCAs, err = x509.SystemCertPool(); err != nil {
			return nil, fmt.Errorf("read CAs of the system: %w", err)
		}
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("no certificate in ca_file %s", t.CAFile)
		}
	}
	if t.CertFile != "" {
		pair, err := tls.LoadX509KeyPair(t.CertFile, t.KeyFile)
		if err != nil {
			return nil, fmt.Errorf("read cert_file and key_file: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}
