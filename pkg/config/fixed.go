package config

// KeepFixed returns the configuration with the settings of an earlier one that can never change, if
// it does not set them itself. It adds their origins, and returns their paths.
func (c Config) KeepFixed(origins Origins, earlier Config, earlierOrigins Origins) (_ Config, kept []string) {
	for _, f := range fields {
		_, set := origins[f.Path]
		if origin, was := earlierOrigins[f.Path]; f.Change == Never && was && !set {
			f.value(&c).Set(f.value(&earlier))
			origins[f.Path], kept = origin, append(kept, f.Path)
		}
	}
	return c, kept
}
