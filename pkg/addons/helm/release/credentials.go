package release

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/containerd/containerd/v2/core/remotes/docker"
	dockerconfig "github.com/containerd/containerd/v2/core/remotes/docker/config"
)

// hosts returns the mirrors of the registry of a chart, as containerd uses them for images.
func (s Source) hosts(ctx context.Context, registry string) (docker.RegistryHosts, error) {
	login, err := s.credentials(registry)
	if err != nil {
		return nil, err
	}
	options := dockerconfig.HostOptions{Credentials: login, UpdateClient: func(c *http.Client) error {
		if t, ok := c.Transport.(*http.Transport); ok {
			s.services.route(t)
		}
		return nil
	}}
	if s.HostsDir != "" {
		options.HostDir = dockerconfig.HostDirFromRoot(s.HostsDir)
	}
	if s.PlainHTTP {
		options.DefaultScheme = "http"
	}
	if s.CA != "" || s.SkipTLSVerify || len(s.ClientCert)+len(s.ClientKey) > 0 {
		if options.DefaultTLS, err = s.tlsConfig(); err != nil {
			return nil, err
		}
	}
	return dockerconfig.ConfigureHosts(ctx, options), nil
}

// credentials returns the function that knows the user and password for a host. Those of
// authSecret are for the registry of the chart, not for its mirrors.
func (s Source) credentials(registry string) (func(host string) (user, password string, err error), error) {
	var config struct {
		Auths map[string]struct{ Username, Password, Auth, IdentityToken string }
	}
	if len(s.DockerConfig) > 0 {
		if err := json.Unmarshal(s.DockerConfig, &config); err != nil {
			return nil, errors.New("dockerRegistrySecret is not in the format of Docker's config.json")
		}
	}
	return func(host string) (user, password string, err error) {
		for key, login := range config.Auths {
			switch {
			case registryOf(key) != registryOf(host):
			case login.IdentityToken != "":
				return "", login.IdentityToken, nil
			case login.Username != "":
				return login.Username, login.Password, nil
			default:
				text, err := base64.StdEncoding.DecodeString(login.Auth)
				user, password, found := strings.Cut(string(text), ":")
				if err != nil || !found {
					return "", "", fmt.Errorf("dockerRegistrySecret: auth of %s is not USER:PASSWORD in base64", key)
				}
				return user, password, nil
			}
		}
		if registryOf(host) != registryOf(registry) && !s.PassCredentials {
			return "", "", nil
		}
		return s.User, s.Password, nil
	}, nil
}

// registryOf returns the host of a key such as https://index.docker.io/v1/.
func registryOf(key string) string {
	_, host, found := strings.Cut(key, "://")
	if !found {
		host = key
	}
	host, _, _ = strings.Cut(host, "/")
	if slices.Contains(dockerHub, host) {
		return "docker.io"
	}
	return host
}
