package containerd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"
	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// crun is the handler of the runtime that new installations prefer, because it starts pods faster.
const crun = "crun"

// runtimeChoice is the record of the default runtime that kelp has chosen at the first start of a node.
type runtimeChoice struct {
	Default string `json:"default"`
	// Setting and Program are the last value of containerd.defaultRuntime whose program was installed, and its path.
	Setting string `json:"setting,omitempty"`
	Program string `json:"program,omitempty"`
}

// readChoice returns the record. Without a readable record, the default is runc, which works everywhere.
func readChoice(p config.Paths) runtimeChoice {
	var choice runtimeChoice
	if found, err := atomicfile.ReadJSON(p.RuntimeChoice, &choice); err != nil || !found {
		return runtimeChoice{Default: runc}
	}
	return choice
}

// rememberSetting records the program of the runtime that containerd.defaultRuntime names, if it is installed.
func rememberSetting(cfg config.Config, found []Runtime) error {
	at := slices.IndexFunc(found, func(r Runtime) bool { return r.Handler == cfg.Containerd.DefaultRuntime && r.Binary != "" })
	if at < 0 {
		return nil
	}
	choice := readChoice(cfg.Paths())
	choice.Setting, choice.Program = found[at].Handler, found[at].Binary
	return atomicfile.WriteJSON(cfg.Paths().RuntimeChoice, choice)
}

// withRemovedDefault adds the runtime of containerd.defaultRuntime if the node has used it, and its program is gone.
// That is a problem of the machine and no mistake in the settings, so kelp must start, and keep the running pods.
func withRemovedDefault(cfg config.Config, found []Runtime) []Runtime {
	setting := cfg.Containerd.DefaultRuntime
	if setting == "" || slices.ContainsFunc(found, func(r Runtime) bool { return r.Handler == setting }) {
		return found
	}
	choice := readChoice(cfg.Paths())
	if choice.Setting != setting {
		return found
	}
	return append(slices.Clone(found), Runtime{Handler: setting, Type: runcShim, Binary: choice.Program})
}

// choose records the default runtime, unless the node has a record. A node that has run containerd before keeps runc.
// It must precede the start of containerd, so that the next start repeats a choice that was interrupted. After an
// error, the node has no readable record, and so uses runc.
func (t runtimeTrial) choose(ctx context.Context, p config.Paths, found []Runtime) error {
	isRecorded, err := atomicfile.ReadJSON(p.RuntimeChoice, &runtimeChoice{})
	if err != nil || isRecorded {
		return err
	}
	choice := runtimeChoice{Default: runc}
	at := slices.IndexFunc(found, func(r Runtime) bool { return r.Handler == crun })
	if at >= 0 && !hasRunBefore(p) {
		err := t.run(ctx, found[at].Binary)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			log.G(ctx).WithError(err).WithField("path", found[at].Binary).Info("crun failed its trial, choosing runc as the default runtime")
		} else {
			choice.Default = crun
		}
	}
	if err := atomicfile.WriteJSON(p.RuntimeChoice, choice); err != nil {
		return fmt.Errorf("record default runtime: %w", err)
	}
	return nil
}

func hasRunBefore(p config.Paths) bool {
	database := filepath.Join(p.ContainerdRoot, "io.containerd.metadata.v1.bolt", "meta.db")
	return atomicfile.Exists(database) || atomicfile.Exists(p.ContainerdDamaged)
}

// prefersCrun reports whether kelp has chosen crun, and the user leaves the choice to kelp. A user who configures
// runc in a drop-in expects that pods get this configuration.
func prefersCrun(cfg config.Config, dropIns []dropIn) bool {
	decides := func(d dropIn) bool { return hasKey(d.tree, "default_runtime_name") || hasKey(d.tree, runc) }
	if cfg.Containerd.DefaultRuntime != "" || slices.ContainsFunc(dropIns, decides) {
		return false
	}
	return readChoice(cfg.Paths()).Default == crun
}

// hasKey reports whether a TOML table has a key at any depth. The versions of the configuration differ in its path.
func hasKey(table map[string]any, key string) bool {
	for name, value := range table {
		inner, _ := value.(map[string]any)
		if name == key || hasKey(inner, key) {
			return true
		}
	}
	return false
}

// preferCrun makes crun the default runtime if the configuration has it, and runc otherwise.
func preferCrun(conf *srvconfig.Config) {
	value, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd"})
	table, _ := value.(map[string]any) // Config creates it.
	table["default_runtime_name"] = runc
	if binaryOf(conf, crun) != "" {
		table["default_runtime_name"] = crun
	}
}
