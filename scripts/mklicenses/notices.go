package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// notice is a file that must accompany a part.
type notice struct {
	file string
	text string
}

var (
	licenseName   = regexp.MustCompile(`(?i)^(\w+-|un)?(licen[cs]es?|copying)([._-].*)?$`)
	noticeName    = regexp.MustCompile(`(?i)^(notices?|patents|copyright)([._-].*)?$`)
	gnuTitle      = regexp.MustCompile(`(?m)^[\s#]*GNU (\w+ )?GENERAL PUBLIC LICENSE`)
	commonLicense = regexp.MustCompile(`/usr/share/(common-licenses/[\w.-]*\w)`)

	// codeSuffixes mark files such as license.go, which are no notices.
	codeSuffixes = []string{".go", ".sh", ".py", ".json", ".yaml", ".yml", ".proto"}

	errNoLicense = errors.New("found no license file: kelp cannot ship code without a license")
)

func readNotice(path, name string) (notice, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return notice{}, err
	}
	text := strings.TrimPrefix(string(data), "\ufeff")
	text = strings.ReplaceAll(text, "\r\n", "\n")
	return notice{file: name, text: strings.Trim(text, "\n")}, nil
}

// moduleNotices returns the notices in the directories from each package up to the root of its
// module. Modules keep copied code with its own license in such directories.
func moduleNotices(root string, packages []string) ([]notice, error) {
	dirs := []string{"."}
	for _, path := range packages {
		dir, err := filepath.Rel(root, path)
		if err != nil {
			return nil, err
		}
		for ; dir != "."; dir = filepath.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	var all []notice
	for _, dir := range unique(dirs) {
		found, err := noticesIn(root, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, checkModule(all)
}

func noticesIn(root, dir string) ([]notice, error) {
	entries, err := os.ReadDir(filepath.Join(root, dir))
	if err != nil {
		return nil, err
	}
	var found []notice
	for _, entry := range entries {
		name := entry.Name()
		matches := licenseName.MatchString(name) || noticeName.MatchString(name)
		if !matches || entry.IsDir() || slices.Contains(codeSuffixes, filepath.Ext(name)) {
			continue
		}
		n, err := readNotice(filepath.Join(root, dir, name), filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		found = append(found, n)
	}
	return found, nil
}

// checkModule returns an error if these notices are not enough to ship a module.
func checkModule(notices []notice) error {
	licensed := false
	for _, n := range notices {
		if gnuTitle.MatchString(n.text) {
			return fmt.Errorf("%s is a GNU license, but releases have no sources of Go modules: use another module", n.file)
		}
		if licenseName.MatchString(n.file) && n.text != "" {
			licensed = true
		}
	}
	if !licensed {
		return errNoLicense
	}
	return nil
}

// debianNotices returns the copyright file of a package, and the licenses to which it only refers.
func debianNotices(share string, p *part) ([]notice, error) {
	installed := filepath.Join(share, "doc", p.name, "copyright")
	copyright, err := readNotice(cmp.Or(p.copyright, installed), "copyright")
	if err != nil {
		return nil, fmt.Errorf("%w: install the package again, with its documentation", err)
	}
	var files []string
	for _, match := range commonLicense.FindAllStringSubmatch(copyright.text, -1) {
		files = append(files, match[1])
	}
	all := []notice{copyright}
	for _, file := range unique(files) {
		n, err := readNotice(filepath.Join(share, file), file)
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

// standardLibrary returns Go's runtime and library, which are in each program with a module.
func standardLibrary(goroot string, parts []*part) (*part, error) {
	library := &part{name: "Go", version: runtime.Version()}
	for _, p := range parts {
		if p.isModule() {
			library.programs = append(library.programs, p.programs...)
		}
	}
	notices, err := moduleNotices(goroot, nil)
	// Debian's Go lacks the files in its directory. Go's own modules have the same ones.
	sibling := slices.IndexFunc(parts, func(p *part) bool { return p.name == "golang.org/x/sys" })
	if errors.Is(err, errNoLicense) && sibling >= 0 {
		notices, err = moduleNotices(parts[sibling].root, nil)
	}
	if err != nil {
		return nil, fmt.Errorf("collect licenses of Go in %s: %w", goroot, err)
	}
	library.notices = notices
	return library, nil
}
