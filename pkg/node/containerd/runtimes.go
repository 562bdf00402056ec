package containerd

import (
	"fmt"
	"path/filepath"
	"strings"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"

	"github.com/kelp-project/kelp/pkg/config"
)

// runc is the handler of the embedded runtime.
const runc = "runc"

// runcShim is the type of runtimes that are compatible with runc's command line.
const runcShim = "io.containerd.runc.v2"

// Runtime is an OCI runtime that is installed on the host.
type Runtime struct {
	// Handler is the name that a RuntimeClass refers to.
	Handler string
	// Type is containerd's runtime type, which names the shim.
	Type string
	// Binary is the path of the runtime, if it is compatible with runc's command line.
	Binary string
	// Shim is the path of the runtime's own shim, if it has one.
	Shim string
	// Wasm is whether the shim is built with runwasi, which needs to know the cgroup driver.
	Wasm bool
}

// knownRuntimes are the runtimes that kelp configures if their program is installed.
var knownRuntimes = []knownRuntime{
	{handler: "crun", program: "crun"},
	{handler: "youki", program: "youki"},
	{handler: "nvidia", program: "nvidia-container-runtime"},
	{handler: "nvidia-cdi", program: "nvidia-container-runtime.cdi"},
	{handler: "nvidia-experimental", program: "nvidia-container-runtime-experimental"},
	shimOf("runsc", "v1", false), shimOf("kata", "v2", false),
	shimOf("lunatic", "v1", true), shimOf("slight", "v1", true), shimOf("spin", "v2", true), shimOf("wasmedge", "v1", true),
	shimOf("wasmer", "v1", true), shimOf("wasmtime", "v1", true), shimOf("wws", "v1", true),
}

type knownRuntime struct {
	handler, program string
	shimType         string // "" if the program is compatible with runc's command line
	wasm             bool
}

// shimOf returns a runtime that has its own shim, with the names that containerd expects.
func shimOf(name, version string, wasm bool) knownRuntime {
	return knownRuntime{name, "containerd-shim-" + name + "-" + version, "io.containerd." + name + "." + version, wasm}
}

// runtimeDirs are where programs of runtimes are searched: in the directories of NVIDIA's GPU Operator and
// of the installers of wasm shims, in PATH (""), and in those of kata-deploy and of hosts without /usr/local.
var runtimeDirs = []string{"/usr/local/nvidia/toolkit", "/opt/kwasm/bin", "/opt/rcm/bin", "", "/opt/kata/bin", "/opt/bin"}

// Runtimes returns the installed runtimes, without runc. lookup is exec.LookPath.
func Runtimes(lookup func(program string) (string, error)) []Runtime {
	var found []Runtime
	for _, k := range knownRuntimes {
		switch path := k.find(lookup); {
		case path == "":
		case k.shimType == "":
			found = append(found, Runtime{Handler: k.handler, Type: runcShim, Binary: path})
		default:
			found = append(found, Runtime{Handler: k.handler, Type: k.shimType, Shim: path, Wasm: k.wasm})
		}
	}
	return found
}

func (k knownRuntime) find(lookup func(string) (string, error)) string {
	for _, dir := range runtimeDirs {
		if path, err := lookup(filepath.Join(dir, k.program)); err == nil {
			return path
		}
	}
	return ""
}

// checkDefaultRuntime returns an error if the configuration, with its drop-ins, lacks the runtime that
// containerd.defaultRuntime names.
func checkDefaultRuntime(conf *srvconfig.Config, name string) error {
	if _, found := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "runtimes", name}); found || name == "" {
		return nil
	}
	handlers := []string{runc}
	for _, k := range knownRuntimes {
		if k.handler == name {
			return fmt.Errorf("containerd.defaultRuntime: runtime %s is not installed: found no program %s; install it, or remove the setting", name, k.program)
		}
		handlers = append(handlers, k.handler)
	}
	return fmt.Errorf("containerd.defaultRuntime: unknown runtime %q; use one of %s, or define it in a drop-in", name, strings.Join(handlers, ", "))
}

// runtimeTable returns the runtimes for the CRI plugin, including runc. The paths of shims are
// absolute, so that containerd does not use others in PATH.
func runtimeTable(p config.Paths, in Inputs) map[string]any {
	shim := filepath.Join(p.Bin, "containerd-shim-runc-v2")
	all := append([]Runtime{{Handler: runc, Type: runcShim, Binary: filepath.Join(p.Bin, "runc")}}, in.Runtimes...)
	table := make(map[string]any, len(all))
	for _, r := range all {
		entry := map[string]any{"runtime_type": r.Type, "runtime_path": r.Shim}
		if r.Binary != "" {
			entry["runtime_path"] = shim
			entry["options"] = map[string]any{"BinaryName": r.Binary, "SystemdCgroup": in.SystemdCgroup}
		} else if r.Wasm {
			entry["options"] = map[string]any{"SystemdCgroup": in.SystemdCgroup}
		}
		table[r.Handler] = entry
	}
	return table
}
