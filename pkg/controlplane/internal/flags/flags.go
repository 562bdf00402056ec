package flags

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

// Set contains all flags of a component.
type Set struct{ all *pflag.FlagSet }

// Of returns the flags of upstream's named flag sets.
func Of(component string, named cliflag.NamedFlagSets) Set {
	all := pflag.NewFlagSet(component, pflag.ContinueOnError)
	for _, name := range named.Order {
		all.AddFlagSet(named.FlagSets[name])
	}
	return Set{all: all}
}

// Has reports whether the component has a flag.
func (s Set) Has(name string) bool { return s.all.Lookup(name) != nil }

// Parse merges the user's arguments into the computed ones, and sets the flags to them.
func (s Set) Parse(computed *arguments.Set, user []string) error {
	s.all.VisitAll(func(f *pflag.Flag) { computed.Suggest(f.Name) })
	if err := computed.Merge(withoutGates(user), s.Has); err != nil {
		return err
	}
	return computed.Parse(func(argument string) error { return s.all.Parse([]string{argument}) })
}

// HasArg reports whether the user sets one of the arguments. A name that ends with a dash is a
// prefix.
func HasArg(user []string, names ...string) bool {
	return slices.ContainsFunc(user, func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		name = strings.ReplaceAll(name, "_", "-")
		return slices.ContainsFunc(names, func(n string) bool {
			return name == n || strings.HasSuffix(n, "-") && strings.HasPrefix(name, n)
		})
	})
}

// Common adds the rules for flags that all Kubernetes components have and that apply to the whole
// process.
func Common(s *arguments.Set) {
	const logs = "set log.level and log.format"
	for _, name := range []string{"logging-format", "log-flush-frequency", "log-text-info-buffer-size", "log-text-split-stream", "log-json-info-buffer-size", "log-json-split-stream"} {
		s.Refused(name, logs)
	}
	for _, name := range []string{
		"add-dir-header", "alsologtostderr", "log-backtrace-at", "log-dir", "log-file", "log-file-max-size",
		"logtostderr", "one-output", "skip-headers", "skip-log-headers", "stderrthreshold",
	} {
		s.Removed(name, "v1.26", "set log.level and log.format")
	}
}

// Verbosity sets klog's verbosity, which applies to the whole process, to a component's argument v.
func Verbosity(computed *arguments.Set) error {
	text, ok := computed.Get("v")
	if !ok {
		return nil
	}
	var level klog.Level
	if err := level.Set(text); err != nil {
		return fmt.Errorf("%s argument \"v=%s\": %w", computed.Component(), text, err)
	}
	return nil
}
