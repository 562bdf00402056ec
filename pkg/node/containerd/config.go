package containerd

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/containerd/containerd/v2/version"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
)

// The plugins that are configured or switched off here, by their URIs.
const (
	pluginGRPC       = "io.containerd.server.v1.grpc"
	pluginTTRPC      = "io.containerd.server.v1.ttrpc"
	pluginCRI        = "io.containerd.grpc.v1.cri"
	pluginCRIImages  = "io.containerd.cri.v1.images"
	pluginCRIRuntime = "io.containerd.cri.v1.runtime"
	pluginTransfer   = "io.containerd.transfer.v1.local"
	pluginTask       = "io.containerd.runtime.v2.task"
	pluginShim       = "io.containerd.shim.v1.manager"
	pluginNRI        = "io.containerd.nri.v1.nri"
	pluginOverlay    = "io.containerd.snapshotter.v1.overlayfs"
)

// disabled are plugins that kelp does not need. Each of the snapshotters would probe the data
// directory and log a warning, opt adds /opt/containerd/bin to the front of PATH, and the
// tracing plugins try to reach a collector.
var disabled = []string{
	"io.containerd.internal.v1.opt",
	"io.containerd.internal.v1.tracing",
	"io.containerd.tracing.processor.v1.otlp",
	"io.containerd.snapshotter.v1.blockfile",
	"io.containerd.snapshotter.v1.btrfs",
	"io.containerd.snapshotter.v1.devmapper",
	"io.containerd.snapshotter.v1.erofs",
	"io.containerd.snapshotter.v1.zfs",
	"io.containerd.differ.v1.erofs",
	"io.containerd.mount-handler.v1.erofs",
	"io.containerd.server.v1.debug",
	"io.containerd.server.v1.metrics",
	"io.containerd.server.v1.grpc-tcp",
}

// Inputs contains the properties of the host that the configuration depends on.
type Inputs struct {
	// SystemdCgroup makes runc create cgroups through systemd.
	SystemdCgroup bool
	// RestrictOOMScoreAdj is set if the process lacks CAP_SYS_RESOURCE and cannot lower OOM
	// scores.
	RestrictOOMScoreAdj bool
	// Runtimes are the installed OCI runtimes, without runc.
	Runtimes []Runtime
	// ImportPending reports whether an archive on this node may bring or replace an image. It may be nil.
	ImportPending func(ref string, present bool) bool
	// ClaimPaths returns the paths at which a container of a pod has writable claims. It may be nil.
	ClaimPaths func(pod types.UID, container string) []string
}

// Config returns containerd's configuration without the user's drop-ins.
func Config(cfg config.Config, in Inputs) *srvconfig.Config {
	p := cfg.Paths()
	return &srvconfig.Config{
		Version:         version.ConfigVersion,
		Root:            p.ContainerdRoot,
		State:           p.ContainerdState,
		DisabledPlugins: disabled,
		RequiredPlugins: []string{
			"io.containerd.snapshotter.v1." + string(cfg.Containerd.Snapshotter),
			pluginTask, pluginCRI, pluginCRIImages, pluginCRIRuntime, pluginGRPC, pluginTTRPC,
		},
		Timeouts: map[string]string{
			// At its start, containerd kills the containers of a shim that does not answer within 5 s.
			shimLoadTimeout: "30s",
			// It kills all containers of a dead shim at once. After 5 s, it would report those as ended
			// that still run.
			"io.containerd.timeout.shim.cleanup": "2m",
		},
		Plugins: map[string]any{
			pluginGRPC:  map[string]any{"address": p.ContainerdSocket, "uid": 0, "gid": 0},
			pluginTTRPC: map[string]any{"address": p.ContainerdSocket + ".ttrpc", "uid": 0, "gid": 0},
			// The default is /run/containerd/s, which another containerd may use.
			pluginShim: map[string]any{"socket_dir": filepath.Join(p.ContainerdState, "s")},
			pluginNRI:  nri(cfg),
			// Package layers finds the directory of a layer by this label, without a write.
			pluginOverlay: map[string]any{"upperdir_label": true},
			// `ctr images pull` uses the same registries as pods.
			pluginTransfer:   map[string]any{"config_path": p.ContainerdHosts},
			pluginCRI:        criServer(),
			pluginCRIImages:  criImages(cfg),
			pluginCRIRuntime: criRuntime(cfg, in),
		},
	}
}

const (
	// PolicyPlugin is the name of the NRI plugin that enforces network policies. containerd
	// creates no containers of pods while it is not connected.
	PolicyPlugin = "kelp-policy"
	// PluginTimeout is how long containerd waits for an NRI plugin.
	PluginTimeout = 5 * time.Second
)

// nri configures the interface for plugins. With kelp's network, its own plugin is connected also
// while network policies are disabled, because they can be enabled without a restart.
func nri(cfg config.Config) map[string]any {
	p := cfg.Paths()
	table := map[string]any{
		"disable":                false,
		"socket_path":            p.NRISocket,
		"plugin_path":            filepath.Join(p.NRI, "plugins"),
		"plugin_config_path":     filepath.Join(p.NRI, "conf.d"),
		"plugin_request_timeout": PluginTimeout.String(),
	}
	if cfg.Network.Backend != config.BackendNone {
		// containerd ignores a missing plugin otherwise, and would start containers before
		// the rules of their network policies are in place.
		table["default_validator"] = map[string]any{"enable": true, "required_plugins": []string{PolicyPlugin}}
	}
	return table
}

func criServer() map[string]any {
	return map[string]any{
		"disable_tcp_service":   true,
		"stream_server_address": "127.0.0.1",
		"stream_server_port":    "0",
	}
}

func criImages(cfg config.Config) map[string]any {
	return map[string]any{
		"snapshotter":   string(cfg.Containerd.Snapshotter),
		"pinned_images": map[string]any{"sandbox": imageref.Pause},
		"registry":      map[string]any{"config_path": cfg.Paths().ContainerdHosts},
	}
}

func criRuntime(cfg config.Config, in Inputs) map[string]any {
	return map[string]any{
		"containerd": map[string]any{
			"default_runtime_name": cmp.Or(cfg.Containerd.DefaultRuntime, runc),
			"runtimes":             runtimeTable(cfg.Paths(), in),
		},
		"cni":                    cni(cfg),
		"restrict_oom_score_adj": in.RestrictOOMScoreAdj,
		// By default, containerd asks the shim of each container for its CPU time every second. The
		// kubelet does not need that: it measures containers itself, every 10 to 30 s.
		"stats_collect_period": "24h",
		// Any container may listen on port 80 and use ping in its own network namespace.
		"enable_unprivileged_ports": true,
		"enable_unprivileged_icmp":  true,
	}
}

// cni configures the CNI plugins. With network.backend none, containerd uses the standard
// directories, where other CNI plugins install themselves. It sets up the loopback interface
// itself, which saves a process per pod.
func cni(cfg config.Config) map[string]any {
	p := cfg.Paths()
	conf := p.CNIConf
	if cfg.Network.Backend == config.BackendNone {
		conf = "/etc/cni/net.d"
	}
	return map[string]any{
		"bin_dirs":              []string{p.CNIBin, "/opt/cni/bin"},
		"conf_dir":              conf,
		"max_conf_num":          1,
		"use_internal_loopback": true,
	}
}
