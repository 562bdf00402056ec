package cli

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process"
)

const configFlag = "config"

// Dozens of commands have the flags of all settings, so their data is computed once.
var (
	k3sSwitches  = sync.OnceValue(config.K3sFlags)
	defaultTexts = sync.OnceValue(func() map[string]string {
		defaults, texts := config.Default(), map[string]string{}
		for _, f := range config.Fields() {
			texts[f.Flag] = strings.Join(f.Strings(defaults), ",")
		}
		return texts
	})
)

// ServerFlags returns --config and one flag for each setting. Each call returns new ones, because
// urfave/cli stores parsed values in them.
func ServerFlags() []cli.Flag {
	flags := []cli.Flag{&cli.StringFlag{
		Name: configFlag, Aliases: []string{"c"},
		Usage:       "Read the configuration from `FILE` and the files in FILE.d",
		DefaultText: config.DefaultFile,
	}}
	for _, f := range config.Fields() {
		text := defaultTexts()[f.Flag]
		usage, group := strings.TrimSuffix(f.Help, "."), category(f.Path)
		switch {
		case f.Kind == config.KindBool:
			flags = append(flags, &cli.BoolFlag{Name: f.Flag, Aliases: f.Aliases, Usage: usage, Category: group, DisableDefaultText: true})
		case f.List:
			flags = append(flags, &cli.StringSliceFlag{Name: f.Flag, Aliases: f.Aliases, Usage: usage, DefaultText: text, Category: group})
		default:
			flags = append(flags, &cli.StringFlag{Name: f.Flag, Aliases: f.Aliases, Usage: usage, DefaultText: text, Category: group})
		}
	}
	return flags
}

// k3sFlags returns hidden flags for the settings of k3s that have no effect or another name in kelp.
func k3sFlags() []cli.Flag {
	var flags []cli.Flag
	for name, isSwitch := range k3sSwitches() {
		if isSwitch {
			flags = append(flags, &cli.BoolFlag{Name: name, Hidden: true})
		} else {
			flags = append(flags, &cli.StringSliceFlag{Name: name, Hidden: true})
		}
	}
	return flags
}

// ownFlag is a flag of a command that has the name of a setting and another meaning.
type ownFlag struct{ *cli.StringFlag }

// isOwn reports whether a name is that of an ownFlag.
func isOwn(flags []cli.Flag, name string) bool {
	return slices.ContainsFunc(flags, func(f cli.Flag) bool {
		own, ok := f.(*ownFlag)
		return ok && own.Name == name
	})
}

// withConfigFlags returns a command's own flags and those of "kelp server". The command accepts
// all of them, and its help shows its own and --config.
func withConfigFlags(own ...cli.Flag) []cli.Flag {
	hasOwn := slices.ContainsFunc(own, func(f cli.Flag) bool { _, ok := f.(*ownFlag); return ok })
	own = append(own, k3sFlags()...)
	for _, f := range ServerFlags() {
		if hasOwn && isOwn(own, f.Names()[0]) { // Names is slow
			continue
		}
		switch f := f.(type) {
		case *cli.BoolFlag:
			f.Hidden = true
		case *cli.StringSliceFlag:
			f.Hidden = true
		case *cli.StringFlag:
			f.Hidden = f.Name != configFlag
		}
		own = append(own, f)
	}
	return own
}

// category returns the section of a setting, which is the heading of its flag in the help.
func category(path string) string {
	section, _, nested := strings.Cut(path, ".")
	if !nested {
		return ""
	}
	return section
}

// LoadConfig returns the configuration of a command: all sources merged, completed for this machine
// and validated. With a validation error it also returns the invalid configuration, to be shown.
func LoadConfig(c *cli.Context) (config.Config, config.Origins, error) {
	cfg, origins, err := buildConfig(loadOptions(c))
	if err == nil {
		err = skipProxy(cfg)
	}
	return cfg, origins, err
}

// skipProxy keeps connections to the API server of this machine away from a proxy in the
// environment.
func skipProxy(cfg config.Config) error {
	if a := cfg.API.BindAddress; a.IsValid() && !a.IsUnspecified() {
		return process.SkipProxy(a.String())
	}
	return nil
}

// loadOptions returns the sources of a command's configuration.
func loadOptions(c *cli.Context) config.LoadOptions {
	return config.LoadOptions{File: configFile(c), Env: os.Environ(), Flags: givenFlags(c)}
}

func buildConfig(opts config.LoadOptions) (config.Config, config.Origins, error) {
	loaded, origins, err := config.Load(opts)
	if err != nil {
		return loaded, origins, &loadError{err}
	}
	// Users who cannot read the cluster's settings get only those of the machine.
	cluster, joined, err := membership.Read(loaded.Paths())
	if joined {
		loaded, err = loaded.WithClusterSettings(cluster.Settings, origins)
	}
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return loaded, origins, err
	}
	host, err := pki.DetectHost(loaded.Paths())
	if err != nil {
		return loaded, origins, err
	}
	completed, incomplete := loaded.Complete(host)
	origins = origins.WithComputed(loaded, completed)
	// If the machine has no address of a family, the cause is often an invalid range: report that
	// first.
	if err := completed.Validate(origins); err != nil {
		return completed, origins, err
	}
	return completed, origins, incomplete
}

// loadError reports that a source could not be read, so that the configuration is incomplete.
type loadError struct{ error }

// Unwrap returns the cause.
func (e *loadError) Unwrap() error { return e.error }

// configFile returns the file that --config or its variable names.
func configFile(c *cli.Context) string {
	return cmp.Or(given(c, configFlag), os.Getenv(config.FileEnv))
}

// given returns the value of a flag of this command or of a parent command, or the default.
func given(c *cli.Context, name string) string {
	for _, at := range c.Lineage() {
		if at.Command != nil && slices.Contains(at.LocalFlagNames(), name) {
			return at.String(name)
		}
	}
	return c.String(name)
}

// givenFlags returns the settings among the flags of this command and its parent commands, as in
// kelp config --debug show.
func givenFlags(c *cli.Context) map[string][]string {
	settings := map[string][]string{}
	for _, at := range slices.Backward(c.Lineage()) {
		if at.Command == nil {
			continue // the context of the application has no flags
		}
		local := at.LocalFlagNames()
		for _, f := range config.Fields() {
			switch {
			case !slices.Contains(local, f.Flag), isOwn(at.Command.Flags, f.Flag):
			case f.List:
				settings[f.Flag] = at.StringSlice(f.Flag)
			case f.Kind == config.KindBool:
				settings[f.Flag] = []string{strconv.FormatBool(at.Bool(f.Flag))}
			default:
				settings[f.Flag] = []string{at.String(f.Flag)}
			}
		}
		for name, isSwitch := range k3sSwitches() {
			switch {
			case !slices.Contains(local, name):
			case isSwitch:
				settings[name] = []string{strconv.FormatBool(at.Bool(name))}
			default:
				settings[name] = at.StringSlice(name)
			}
		}
	}
	return settings
}

// valueOf returns the value of a variable in an environment. The last one takes precedence.
func valueOf(env []string, name string) (value string) {
	for _, pair := range env {
		if n, v, _ := strings.Cut(pair, "="); n == name {
			value = v
		}
	}
	return value
}
