package containerd

import (
	"fmt"
	"maps"
	"slices"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
)

// merge merges a drop-in into conf: tables are merged, other values replaced.
func merge(conf, given *srvconfig.Config) {
	own, _ := cniTable(conf)["bin_dirs"].([]string) // the directories of CNI plugins that kelp's network needs
	mergeTables(conf.Plugins, given.Plugins)
	if cni := cniTable(conf); cni != nil {
		cni["bin_dirs"] = addDirs(own, cni["bin_dirs"])
	}
	conf.RequiredPlugins = appendMissing(conf.RequiredPlugins, given.RequiredPlugins...)
	conf.Timeouts = mergeMap(conf.Timeouts, given.Timeouts)
	conf.ProxyPlugins = mergeMap(conf.ProxyPlugins, given.ProxyPlugins)
	conf.StreamProcessors = mergeMap(conf.StreamProcessors, given.StreamProcessors)
}

func mergeMap[V any](own, given map[string]V) map[string]V {
	if own == nil && len(given) > 0 {
		own = map[string]V{}
	}
	maps.Copy(own, given)
	return own
}

func mergeTables(own, given map[string]any) {
	for key, value := range given {
		table, isTable := value.(map[string]any)
		before, wasTable := own[key].(map[string]any)
		if isTable && wasTable {
			mergeTables(before, table)
		} else {
			own[key] = value
		}
	}
}

// cniTable returns the settings for CNI plugins, or nil.
func cniTable(conf *srvconfig.Config) map[string]any {
	runtime, _ := conf.Plugins[pluginCRIRuntime].(map[string]any)
	cni, _ := runtime["cni"].(map[string]any)
	return cni
}

func addDirs(dirs []string, given any) []string {
	switch list := given.(type) {
	case []string:
		dirs = appendMissing(dirs, list...)
	case []any:
		for _, dir := range list {
			dirs = appendMissing(dirs, fmt.Sprint(dir))
		}
	}
	return dirs
}

func appendMissing(list []string, values ...string) []string {
	for _, value := range values {
		if !slices.Contains(list, value) {
			list = append(slices.Clip(list), value)
		}
	}
	return list
}
