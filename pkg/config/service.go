package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ServiceOptions returns the sources that a service gets from its environment file and from the drop-ins
// of its systemd unit, given their text.
func ServiceOptions(environment, unit string) LoadOptions {
	opts := LoadOptions{Flags: map[string][]string{}}
	unquote := strings.NewReplacer(`"`, "", `'`, "")
	for line := range strings.Lines(strings.ReplaceAll(unit, "\\\n", " ")) {
		switch key, value, _ := strings.Cut(strings.TrimSpace(line), "="); key {
		case "Environment":
			opts.Env = append(opts.Env, strings.Fields(unquote.Replace(value))...)
		case "ExecStart":
			opts.Flags = flagsOf(strings.Fields(unquote.Replace(value)))
		}
	}
	for line := range strings.Lines(environment) {
		opts.Env = append(opts.Env, unquote.Replace(strings.TrimPrefix(strings.TrimSpace(line), "export ")))
	}
	for _, pair := range opts.Env {
		if file, found := strings.CutPrefix(pair, FileEnv+"="); found {
			opts.File = file
		}
	}
	if files := opts.Flags["config"]; len(files) > 0 {
		opts.File = files[0]
		delete(opts.Flags, "config")
	}
	return opts
}

// flagsOf returns the settings and --config in a command line.
func flagsOf(words []string) map[string][]string {
	flags := map[string][]string{}
	for i, word := range words {
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		f, known := FieldByFlag(name)
		switch {
		case !strings.HasPrefix(word, "-") || !known && name != "config":
		case hasValue:
			flags[name] = append(flags[name], value)
		case f.Kind == KindBool:
			flags[name] = []string{"true"}
		case i+1 < len(words):
			flags[name] = append(flags[name], words[i+1])
		}
	}
	return flags
}

// CheckOverridden returns an error for each setting with an origin that has another value when all sources
// are merged. Other sources may add to a list.
func (c Config) CheckOverridden(origins Origins, merged Config, mergedOrigins Origins) error {
	var problems []error
	for _, f := range fields {
		want, have := f.plain(c), f.plain(merged)
		from := mergedOrigins[f.Path]
		extended := f.List && (from.Extended || from.File == origins[f.Path].File) && !slices.ContainsFunc(want, func(v string) bool { return !slices.Contains(have, v) })
		if _, given := origins[f.Path]; given && !slices.Equal(want, have) && !extended {
			problems = append(problems, fmt.Errorf("%s would be %q and not %q, because of its value from %s", f.Path, f.text(merged), f.text(c), from))
		}
	}
	return errors.Join(problems...)
}

// UnknownVariables returns the names of the variables that look like settings, and that Load ignores.
func UnknownVariables(environ []string) []string {
	var names []string
	for _, pair := range environ {
		name, value, _ := strings.Cut(pair, "=")
		_, known := find(func(f Field) bool { return f.Env == name })
		if value != "" && (strings.HasPrefix(name, "KELP_") && !known || name == "K3S_CONFIG_FILE") {
			names = append(names, name)
		}
	}
	return names
}
