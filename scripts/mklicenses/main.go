package main

import (
	"flag"
	"fmt"
	"io"
	"os"
)

// locations are the places of the licenses that are in no module.
type locations struct {
	own    string // kelp's license
	goroot string
	share  string // Debian's /usr/share
}

func main() {
	at := locations{share: "/usr/share"}
	flag.StringVar(&at.own, "own", "", "file with kelp's license")
	flag.StringVar(&at.goroot, "goroot", "", "directory of Go")
	flag.Parse()
	if err := run(os.Stdout, os.Stdin, at); err != nil {
		fmt.Fprintln(os.Stderr, "mklicenses:", err)
		os.Exit(1)
	}
}

func run(w io.Writer, input io.Reader, at locations) error {
	own, err := readNotice(at.own, "LICENSE")
	if err != nil {
		return err
	}
	parts, err := readParts(input)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if p.isModule() {
			p.notices, err = moduleNotices(p.root, p.packages)
		} else {
			p.notices, err = debianNotices(at.share, p)
		}
		if err != nil {
			return fmt.Errorf("collect licenses of %s %s: %w", p.name, p.version, err)
		}
	}
	library, err := standardLibrary(at.goroot, parts)
	if err != nil {
		return err
	}
	return write(w, own, append(parts, library))
}
