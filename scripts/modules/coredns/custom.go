package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// endings are those of the keys of coredns-custom that kelp's Corefile imports.
var endings = []string{".override", ".server"}

// customFile is a key of the ConfigMap coredns-custom.
type customFile struct {
	name string
	text string
	// former is whether the key has another text now, which CoreDNS rejects.
	former bool
}

// configuration is the Corefile and the files of coredns-custom.
type configuration struct {
	path     string
	corefile string
	custom   []customFile // sorted by name
}

func readConfiguration(path string) (configuration, error) {
	corefile, err := os.ReadFile(path)
	if err != nil {
		return configuration{}, err
	}
	c := configuration{path: path, corefile: string(corefile)}
	entries, err := os.ReadDir(c.customDir())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c, err
	}
	for _, e := range entries {
		ofKubelet := strings.HasPrefix(e.Name(), "..")
		if ofKubelet || strings.HasPrefix(e.Name(), "kelp-empty.") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(c.customDir(), e.Name()))
		if err != nil {
			continue // the kubelet is removing it
		}
		c.custom = append(c.custom, customFile{name: e.Name(), text: string(text)})
	}
	return c, nil
}

func (c configuration) customDir() string { return filepath.Join(filepath.Dir(c.path), "custom") }

// importLine returns the directive that imports the custom files with an ending.
func (c configuration) importLine(ending string) string {
	return "import " + filepath.Join(c.customDir(), "*"+ending)
}

// imports reports whether the Corefile imports a file by its ending.
func (c configuration) imports(f customFile) bool {
	ending := filepath.Ext(f.name)
	return slices.Contains(endings, ending) && strings.Contains(c.corefile, c.importLine(ending))
}

// imported returns the files that the Corefile imports by their endings.
func (c configuration) imported() []customFile {
	return slices.DeleteFunc(slices.Clone(c.custom), func(f customFile) bool { return !c.imports(f) })
}

// with returns the Corefile with these files instead of all.
func (c configuration) with(files []customFile) string {
	files = slices.SortedFunc(slices.Values(files), func(a, b customFile) int { return strings.Compare(a.name, b.name) })
	corefile := c.corefile
	for _, ending := range endings {
		var parts []string
		for _, f := range files {
			switch {
			case filepath.Ext(f.name) != ending:
			case f.former:
				parts = append(parts, f.text)
			default:
				parts = append(parts, "import "+filepath.Join(c.customDir(), f.name))
			}
		}
		corefile = strings.ReplaceAll(corefile, c.importLine(ending), strings.Join(parts, "\n"))
	}
	return corefile
}
