package containerd

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"github.com/containerd/containerd/v2/version"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/config"
)

// ownedKey is a key that a drop-in cannot change. The parts of a key are separated by slashes,
// because names of plugins contain dots. A star matches any name.
type ownedKey struct {
	key    string   // in the newest version of the configuration
	old    []string // in versions 2 and 3
	advice string
}

const (
	processAdvice  = "containerd runs in kelp's process: change kelp's systemd unit"
	logAdvice      = "set log.level and log.format"
	socketAdvice   = "the socket is /run/kelp/containerd/containerd.sock"
	listenerAdvice = "containerd listens only on its unix sockets"
	registryAdvice = "use mirrors and configs in the file that containerd.registries names"
)

func ownedKeys(cfg config.Config) []ownedKey {
	const cri, images, runtime = "plugins/" + pluginCRI, "plugins/" + pluginCRIImages, "plugins/" + pluginCRIRuntime
	list := []ownedKey{
		{key: "root", advice: "set dataDir"},
		{key: "state", advice: "it is below /run/kelp"},
		{key: "temp", advice: "set dataDir"},
		{key: "imports", advice: "copy the files to containerd.configDir"},
		{key: "oom_score", advice: processAdvice},
		{key: "cgroup", advice: processAdvice},
		{key: "debug", advice: logAdvice},
		{key: "metrics", advice: "kelp serves the metrics of containerd"},
		{key: "disabled_plugins", advice: "kelp enables the plugins that it needs"},
		{key: "plugins/" + pluginGRPC + "/address", old: []string{"grpc/address"}, advice: socketAdvice},
		{key: "plugins/" + pluginTTRPC + "/address", old: []string{"ttrpc/address"}, advice: socketAdvice},
		{key: "plugins/io.containerd.server.v1.grpc-tcp", old: []string{"grpc/tcp_address"}, advice: listenerAdvice},
		{key: "plugins/io.containerd.server.v1.debug", advice: listenerAdvice},
		{key: "plugins/io.containerd.server.v1.metrics", advice: "kelp serves the metrics of containerd"},
		{key: "plugins/" + pluginShim + "/socket_dir", advice: "it is below /run/kelp"},
		{key: "plugins/" + pluginTransfer + "/config_path", advice: registryAdvice},
		{key: images + "/snapshotter", old: []string{cri + "/containerd/snapshotter"}, advice: "set containerd.snapshotter"},
	}
	for _, name := range []string{"config_path", "mirrors", "configs", "auths"} {
		list = append(list, ownedKey{key: images + "/registry/" + name, old: []string{cri + "/registry/" + name}, advice: registryAdvice})
	}
	if cfg.Network.Backend != config.BackendNone {
		const own = "to use another CNI plugin, set network.backend to none and install its configuration in /etc/cni/net.d"
		list = append(list,
			ownedKey{key: runtime + "/cni/conf_dir", old: []string{cri + "/cni/conf_dir"}, advice: own},
			ownedKey{key: "plugins/" + pluginNRI, advice: "kelp enforces network policies with it"})
	}
	return list
}

// removedKeys are the keys that containerd 2.0 removed, with what to do instead.
var removedKeys = map[string]string{
	"plugins/" + pluginCRI + "/systemd_cgroup":                         "set SystemdCgroup in the options of the runtime",
	"plugins/" + pluginCRI + "/containerd/untrusted_workload_runtime":  "add a runtime with the name untrusted to runtimes",
	"plugins/" + pluginCRI + "/containerd/default_runtime":             "set default_runtime_name",
	"plugins/" + pluginCRI + "/containerd/runtimes/*/runtime_engine":   "set BinaryName in the options of the runtime",
	"plugins/" + pluginCRI + "/containerd/runtimes/*/runtime_root":     "set Root in the options of the runtime",
	"plugins/" + pluginCRI + "/containerd/runtimes/*/options/CriuPath": "add criu to PATH",
	"plugins/io.containerd.runtime.v1.linux":                           "use a runtime with the type " + runcShim,
	"plugins/io.containerd.snapshotter.v1.aufs":                        "set containerd.snapshotter to overlayfs",
}

// removedRuntimeTypes are the types of runtimes that containerd 2.0 removed.
var removedRuntimeTypes = []string{"io.containerd.runtime.v1.linux", "io.containerd.runc.v1"}

// check finds settings that a drop-in cannot change, and removed ones.
func (d dropIn) check(conf *srvconfig.Config, cfg config.Config) []error {
	switch v, ok := d.tree["version"].(int64); {
	case !ok || v < 2:
		return []error{d.failf([]string{"version"}, "containerd 2.0 removed version %d of its configuration; set version = 2 or later, and use full names of plugins", v)}
	case v > version.ConfigVersion:
		return []error{d.failf([]string{"version"}, "configuration version %d is newer than this containerd supports (%d)", v, version.ConfigVersion)}
	}
	var errs []error
	for _, key := range ownedKeys(cfg) {
		own, has := valueAt(tableOf(conf), strings.Split(key.key, "/"))
		for _, spelled := range append([]string{key.key}, key.old...) {
			path := strings.Split(spelled, "/")
			given, ok := valueAt(d.tree, path)
			if !ok || has && reflect.DeepEqual(given, own) {
				continue
			}
			errs = append(errs, d.failf(path, "%s is set by kelp; %s", dotted(path), key.advice))
		}
	}
	for _, k := range d.keys {
		for removed, advice := range removedKeys {
			if matches(strings.Split(removed, "/"), k.path) {
				errs = append(errs, d.failf(k.path, "%s was removed in containerd 2.0; %s", dotted(k.path), advice))
			}
		}
		if name, _ := valueAt(d.tree, k.path); k.path[len(k.path)-1] == "runtime_type" && slices.Contains(removedRuntimeTypes, fmt.Sprint(name)) {
			errs = append(errs, d.failf(k.path, "runtime_type %s was removed in containerd 2.0; use %s", name, runcShim))
		}
	}
	return errs
}

// tableOf returns conf as the tree with which owned keys are compared.
func tableOf(conf *srvconfig.Config) map[string]any {
	return map[string]any{"root": conf.Root, "state": conf.State, "temp": conf.TempDir, "plugins": conf.Plugins}
}

func valueAt(tree map[string]any, path []string) (any, bool) {
	value, found, _ := unstructured.NestedFieldNoCopy(tree, path...)
	return value, found
}

func matches(pattern, path []string) bool {
	return slices.EqualFunc(pattern, path, func(p, s string) bool { return p == s || p == "*" })
}

// dotted returns a key as it is written in TOML.
func dotted(path []string) string {
	parts := slices.Clone(path)
	for i, part := range parts {
		if strings.ContainsAny(part, ". /:") {
			parts[i] = `"` + part + `"`
		}
	}
	return strings.Join(parts, ".")
}
