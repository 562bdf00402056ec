package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/tools/go/packages"
)

// trim returns the packages that staticcheck needs: the packages that it analyzes with their source, and
// their imports with only the compiler's export data. It writes files to the directory stubs.
func trim(roots []*packages.Package, stubs string) ([]*packages.Package, error) {
	analyzed, err := chooseAnalyzed(roots)
	if err != nil {
		return nil, err
	}
	imported := map[*packages.Package]bool{}
	for p := range analyzed {
		for _, dependency := range p.Imports {
			imported[dependency] = true
		}
	}
	var list []*packages.Package
	for p := range packages.Postorder(roots) {
		switch {
		case analyzed[p]:
			list = append(list, p)
		case imported[p]:
			stub, err := typesOf(p, stubs)
			if err != nil {
				return nil, err
			}
			list = append(list, stub)
		}
	}
	return list, nil
}

// chooseAnalyzed returns the packages of the main module, and those of their direct imports about which
// staticcheck must learn more than types.
func chooseAnalyzed(roots []*packages.Package) (map[*packages.Package]bool, error) {
	analyzed := map[*packages.Package]bool{}
	direct := map[*packages.Package]bool{}
	for p := range packages.Postorder(roots) {
		if p.Module == nil || !p.Module.Main {
			continue
		}
		analyzed[p] = true
		for _, dependency := range p.Imports {
			direct[dependency] = true
		}
	}
	for _, root := range roots {
		analyzed[root] = true
	}
	for p := range direct {
		if analyzed[p] {
			continue
		}
		needed, err := needsSource(p)
		if err != nil {
			return nil, err
		}
		if needed {
			analyzed[p] = true
		}
	}
	return analyzed, nil
}

// needsSource reports whether a check would miss mistakes without the source of a dependency. Export data
// contains no comments, so it does not say what is deprecated. staticcheck also needs the source of the
// standard library to report a discarded result, such as that of strings.TrimSpace.
func needsSource(p *packages.Package) (bool, error) {
	if p.Module == nil {
		return true, nil
	}
	for _, file := range p.GoFiles {
		text, err := os.ReadFile(file)
		if err != nil {
			return false, fmt.Errorf("read the source of %s: %w", p.PkgPath, err)
		}
		if bytes.Contains(text, []byte("Deprecated: ")) {
			return true, nil
		}
	}
	return false, nil
}

// typesOf returns a package without its source and its imports. Its export data describes all types that
// it uses. staticcheck warns about a package without files, so it gets a file with only the package clause.
func typesOf(p *packages.Package, stubs string) (*packages.Package, error) {
	file := filepath.Join(stubs, p.Name+".go")
	if err := os.WriteFile(file, []byte("package "+p.Name+"\n"), 0o644); err != nil {
		return nil, fmt.Errorf("write the stub of %s: %w", p.PkgPath, err)
	}
	return &packages.Package{
		ID:              p.ID,
		Name:            p.Name,
		PkgPath:         p.PkgPath,
		Errors:          p.Errors,
		CompiledGoFiles: []string{file},
		ExportFile:      p.ExportFile,
	}, nil
}
