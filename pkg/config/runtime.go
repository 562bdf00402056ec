package config

import (
	"path/filepath"
	"strings"
)

// External reports whether the node uses a container runtime of the host.
func (c Containerd) External() bool { return c.Endpoint != "" }

// Socket returns the path of the socket of the host's container runtime, or "".
func (c Containerd) Socket() string { return strings.TrimPrefix(c.Endpoint, "unix://") }

// ImageSocket returns the path of the socket of a separate image service, or "".
func (c Containerd) ImageSocket() string { return strings.TrimPrefix(c.ImageEndpoint, "unix://") }

func (k *checker) runtime() {
	k.socket("containerd.endpoint", k.cfg.Containerd.Endpoint)
	k.socket("containerd.imageEndpoint", k.cfg.Containerd.ImageEndpoint)
	if k.cfg.Containerd.PodsPerShim < 1 {
		k.addf("containerd.podsPerShim", "must be at least 1, which gives each pod its own shim")
	}
}

func (k *checker) socket(path, value string) {
	if value != "" && !filepath.IsAbs(strings.TrimPrefix(value, "unix://")) {
		k.addf(path, "%q is not a socket such as unix:///run/containerd/containerd.sock", value)
	}
}
