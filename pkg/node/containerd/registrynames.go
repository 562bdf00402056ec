package containerd

import (
	"slices"
	"strings"

	"github.com/rancher/wharfie/pkg/registries"
)

// dockerHub are the names of Docker Hub: in image names, of its API, and in Docker's logins.
var dockerHub = []string{"docker.io", "registry-1.docker.io", "index.docker.io"}

// apiHost returns the host of a registry's API.
func apiHost(registry string) string {
	if registry == dockerHub[0] {
		return dockerHub[1]
	}
	return registry
}

// hostOf returns the host of a key in registries.yaml, such as https://index.docker.io/v1/.
func hostOf(key string) string {
	if _, rest, found := strings.Cut(key, "://"); found {
		key = rest
	}
	host, _, _ := strings.Cut(key, "/")
	return host
}

// registryNames returns the registries that have settings, as image names contain them.
func registryNames(reg registries.Registry) []string {
	var names []string
	for _, key := range slices.Concat(sortedKeys(reg.Mirrors), sortedKeys(reg.Configs)) {
		names = append(names, hostOf(key))
		if slices.Contains(dockerHub, hostOf(key)) {
			names = append(names, dockerHub[0])
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// configOf returns the settings of a registry or of a mirror's host.
func configOf(reg registries.Registry, host string) registries.RegistryConfig {
	if slices.Contains(dockerHub, host) {
		return entryOf(reg.Configs, append([]string{host}, dockerHub...)...)
	}
	return entryOf(reg.Configs, host)
}

// entryOf returns the entry of the first host that has one, or that of the wildcard.
func entryOf[V any](entries map[string]V, hosts ...string) V {
	for _, host := range hosts {
		if entry, found := entries[host]; found {
			return entry
		}
		for _, key := range sortedKeys(entries) {
			if hostOf(key) == host {
				return entries[key]
			}
		}
	}
	return entries[wildcard]
}
