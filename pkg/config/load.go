package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/config/inputdir"
	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

// MaxFileSize is the maximum size of a configuration file in bytes.
const MaxFileSize = 1 << 20

// LoadOptions are the sources of a configuration. The zero value reads
// DefaultFile and nothing else.
type LoadOptions struct {
	// File is the configuration file. It must exist, unless it is empty: DefaultFile is optional.
	// Drop-ins are the *.yaml and *.yml files in the directory DropIns(File).
	File string
	// Replacement is used instead of the content of File, if set. Drop-ins are still read.
	Replacement *Text
	// DropIn is used instead of the drop-in with its name, which need not exist.
	DropIn *Text
	// NoFile disables the configuration file and drop-ins.
	NoFile bool
	// Env contains environment variables as NAME=VALUE.
	Env []string
	// Flags contains the values of flags by name or alias.
	Flags map[string][]string
}

// Text is the content of a configuration file.
type Text struct {
	Name string // file name for errors
	Data []byte
}

// Load merges defaults, file, drop-ins, environment variables and flags. Later sources override
// earlier ones; in a file, key+ adds to a list. The error contains all problems of all sources with
// their locations. Call Complete for the defaults that depend on the machine.
func Load(opts LoadOptions) (Config, Origins, error) {
	cfg, origins := Default(), Origins{}
	var errs []error
	if !opts.NoFile {
		errs = append(errs, loadFiles(opts, &cfg, origins))
	}
	errs = append(errs, loadEnv(opts.Env, &cfg, origins), loadFlags(opts.Flags, &cfg, origins), origins.applyK3s(&cfg))
	origins.noteIgnoredVariables(opts.Env, cfg)
	for _, f := range fields {
		_, set := origins[f.Path]
		f.setExplicit(&cfg, set)
	}
	return cfg, origins, errors.Join(errs...)
}

// DropIns returns the directory of the drop-ins of a configuration file.
func DropIns(file string) string { return file + ".d" }

func loadFiles(opts LoadOptions, cfg *Config, origins Origins) error {
	main, named, replacement := opts.File, opts.File != "", opts.Replacement
	if !named {
		main = DefaultFile
	}
	var errs []error
	if replacement != nil {
		errs = append(errs, decode(replacement.Name, replacement.Data, cfg, origins))
	} else if err := loadFile(main, cfg, origins); named || !errors.Is(err, fs.ErrNotExist) {
		errs = append(errs, err)
	}
	files, err := dropInFiles(DropIns(main), opts.DropIn)
	errs = append(errs, err)
	for _, file := range files {
		if opts.DropIn != nil && file == opts.DropIn.Name {
			errs = append(errs, decode(file, opts.DropIn.Data, cfg, origins))
		} else {
			errs = append(errs, loadFile(file, cfg, origins))
		}
	}
	return errors.Join(errs...)
}

// dropInFiles returns the sorted paths of the drop-ins in a directory, with one that may not exist yet.
func dropInFiles(dir string, added *Text) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read drop-ins: %w", err)
	}
	var files []string
	for _, e := range entries {
		if !e.IsDir() && inputdir.Settings.Reads(e.Name()) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	if added != nil && filepath.Dir(added.Name) == dir {
		files = append(files, added.Name)
	}
	slices.Sort(files)
	return slices.Compact(files), nil
}

func loadFile(path string, cfg *Config, origins Origins) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > MaxFileSize {
		return fmt.Errorf("read configuration %s: not a regular file of at most %d MiB", path, MaxFileSize>>20)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("read configuration: %w", err)
	}
	return decode(path, text, cfg, origins)
}

// loadEnv reads the KELP_ variables. Unknown ones are ignored, because Kubernetes sets variables
// such as KELP_SERVICE_HOST in pods if there is a service named kelp. Likely typos are errors.
func loadEnv(environ []string, cfg *Config, origins Origins) error {
	byName := make(map[string]Field, len(fields))
	known := make([]string, 0, len(fields))
	for _, f := range fields {
		byName[f.Env] = f
		known = append(known, f.Env)
	}
	var errs []error
	for _, pair := range slices.Sorted(slices.Values(environ)) { // K3S_ is before KELP_
		name, text, _ := strings.Cut(pair, "=")
		if flag, isK3s := k3sVariables[name]; isK3s && text != "" {
			errs = append(errs, loadK3sVariable(name, flag, text, cfg, origins))
		}
		if !strings.HasPrefix(name, "KELP_") || name == FileEnv {
			continue
		}
		f, ok := byName[name]
		if !ok {
			if n := nearest.Name(name, known); n != "" && nearest.Distance(name, n) <= 2 {
				errs = append(errs, fmt.Errorf("unknown environment variable %s; did you mean %s?", name, n))
			}
			continue
		}
		texts := f.Split(text)
		if f.Commas {
			texts = strings.Fields(text)
		}
		errs = append(errs, f.set(cfg, origins, Origin{Env: name}, texts))
	}
	return errors.Join(errs...)
}

func loadK3sVariable(name, flag, text string, cfg *Config, origins Origins) error {
	f, ok := FieldByFlag(flag)
	if !ok {
		origins.isK3s(flag, []string{text}, Origin{Env: name})
		return nil
	}
	return f.set(cfg, origins, Origin{Env: name, Notice: "read as " + f.Env}, f.Split(text))
}

// FileEnv is the environment variable for the path of the configuration file, like --config.
const FileEnv = "KELP_CONFIG"

func loadFlags(flags map[string][]string, cfg *Config, origins Origins) error {
	var errs []error
	merged := map[string][]string{} // values of a flag and its aliases
	order := []Field{}
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		f, ok := FieldByFlag(name)
		if !ok {
			if !origins.isK3s(name, flags[name], Origin{Flag: name}) {
				errs = append(errs, fmt.Errorf("unknown flag --%s", name))
			}
			continue
		}
		if _, seen := merged[f.Flag]; !seen {
			order = append(order, f)
		}
		for _, text := range flags[name] {
			merged[f.Flag] = append(merged[f.Flag], f.Split(text)...)
		}
	}
	for _, f := range order {
		errs = append(errs, f.set(cfg, origins, Origin{Flag: f.Flag}, merged[f.Flag]))
	}
	return errors.Join(errs...)
}

func (f Field) set(cfg *Config, origins Origins, from Origin, texts []string) error {
	v, err := f.parseAll(texts)
	if err != nil {
		return fmt.Errorf("%s: %w", from, err)
	}
	f.value(cfg).Set(v)
	origins[f.Path] = from
	origins.deleteItems(f.Path, 0)
	return nil
}
