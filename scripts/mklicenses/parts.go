package main

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

// part is one version of a Go module or of a Debian package.
type part struct {
	name      string
	version   string
	programs  []string // those that contain it, with repetitions
	root      string   // the directory of a module
	packages  []string // the directories of a module's linked packages
	copyright string   // the copyright file of a Debian package that is not installed
	notices   []notice
}

func (p *part) isModule() bool { return p.root != "" }

// readParts parses the input, and returns the parts in the order of their names.
func readParts(input io.Reader) ([]*part, error) {
	known := map[string]*part{}
	lines := bufio.NewScanner(input)
	for lines.Scan() {
		fields := strings.Split(lines.Text(), "\t")
		isGo := fields[0] == "go" && len(fields) == 6
		isDebian := fields[0] == "debian" && slices.Contains([]int{4, 5}, len(fields))
		if !isGo && !isDebian {
			return nil, fmt.Errorf("read parts: malformed line %q", lines.Text())
		}
		key := fields[0] + " " + fields[2] + " " + fields[3]
		if known[key] == nil {
			known[key] = &part{name: fields[2], version: fields[3]}
		}
		p := known[key]
		p.programs = append(p.programs, strings.Split(fields[1], ",")...)
		if isGo {
			p.root = fields[4]
			p.packages = append(p.packages, fields[5])
		} else if len(fields) == 5 {
			p.copyright = fields[4]
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("read parts: %w", err)
	}
	var parts []*part
	for _, key := range slices.Sorted(maps.Keys(known)) {
		parts = append(parts, known[key])
	}
	return parts, nil
}

// unique returns the sorted values without repetitions.
func unique(values []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}
