// Command patches lists the modules in Go programs that have a newer patch release, and fails if there are
// any. It asks the module proxy. make patches runs it on kelp and on all programs in kelp.
package main

import (
	"bytes"
	"debug/buildinfo"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

//go:embed held.txt
var heldText string

func main() {
	if err := run(os.Stdout, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "patches:", err)
		os.Exit(1)
	}
}

func run(w io.Writer, files []string) error {
	if len(files) == 0 {
		return errors.New("usage: patches PROGRAM…")
	}
	held, err := parseHeld(heldText)
	if err != nil {
		return err
	}
	var programs []program
	for _, file := range files {
		info, err := buildinfo.ReadFile(file)
		if err != nil {
			return fmt.Errorf("read build information of %s: %w", file, err)
		}
		programs = append(programs, program{name: filepath.Base(file), info: info})
	}
	return report(w, shippedIn(programs), held)
}

// report prints the modules that have a newer patch release. It returns an error unless each of these
// releases is held.
func report(w io.Writer, modules []shipped, held map[release]string) error {
	versions, err := listVersions(modules)
	if err != nil {
		return err
	}
	outdated := 0
	for _, m := range modules {
		newer := newestPatch(m.version, versions[m.path])
		if newer == "" {
			continue
		}
		line := fmt.Sprintf("%s %s -> %s (in %s)", m.path, m.version, newer, strings.Join(m.programs, ", "))
		if reason, found := held[release{m.path, newer}]; found {
			line += ", held: " + reason
		} else {
			outdated++
		}
		fmt.Fprintln(w, line)
	}
	if outdated > 0 {
		return fmt.Errorf("%d of %d modules have a newer patch release: upgrade them, or give a reason in scripts/patches/held.txt", outdated, len(modules))
	}
	fmt.Fprintf(w, "checked %d modules: none needs an upgrade\n", len(modules))
	return nil
}

// listVersions returns the versions of each module that the proxy offers, without retracted versions. It
// fails if the proxy does not answer for one of the modules.
func listVersions(modules []shipped) (map[string][]string, error) {
	list := exec.Command("go", "list", "-m", "-versions", "-json=Path,Versions")
	for _, m := range modules {
		list.Args = append(list.Args, m.path+"@"+m.version)
	}
	list.Dir = os.TempDir() // outside of a module, whose replacements would apply
	var messages bytes.Buffer
	list.Stderr = &messages
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("list versions: %w: %s", err, bytes.TrimSpace(messages.Bytes()))
	}
	versions := map[string][]string{}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var module struct {
			Path     string
			Versions []string
		}
		if err := decoder.Decode(&module); err != nil {
			return nil, fmt.Errorf("decode the list of versions: %w", err)
		}
		versions[module.Path] = module.Versions
	}
	return versions, nil
}
