package config

import (
	"slices"
	"strings"
)

// WithEnvironmentFile returns the sources with the settings in the environment file of a service, given
// its text. It reports whether they differ from the variables that the sources had.
func (o LoadOptions) WithEnvironmentFile(text string) (LoadOptions, bool) {
	env := slices.Clone(o.Env)
	for _, pair := range ServiceOptions(text, "").Env {
		name, value, found := strings.Cut(pair, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		isSetting := strings.HasPrefix(name, "KELP_") || strings.HasPrefix(name, "K3S_")
		isLiteral := !strings.ContainsAny(value, "$`\\") // only the init system knows the other values
		if !found || !isSetting || !isLiteral {
			continue
		}
		env = slices.DeleteFunc(env, func(old string) bool { return strings.HasPrefix(old, name+"=") })
		env = append(env, name+"="+value)
	}
	differs := !slices.Equal(slices.Sorted(slices.Values(env)), slices.Sorted(slices.Values(o.Env)))
	o.Env = env
	return o, differs
}
