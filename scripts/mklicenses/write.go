package main

import (
	"bufio"
	"fmt"
	"io"
	"strings"
)

const preface = `Licenses of kelp and of the software in it

kelp's own license is text 1 below. The list names each other part, the programs that contain it,
and the texts that apply to it. The program bridge has all CNI plugins.

Parts with a path are Go modules: "go mod download PATH@VERSION" gets the source of one. The others,
except Go, are packages of Debian. Their sources are in the file sources.tar of each release of
kelp, which also says how to link kelp with other versions of the libraries. The Go modules in
restic have the names of their source packages in Debian.

kelp also contains SQLite, which is in the public domain, and runtime code of GCC, under the GCC
Runtime Library Exception.

`

// write prints the list of the parts, and then each text once. Most modules have the same license.
func write(w io.Writer, own notice, parts []*part) error {
	out := bufio.NewWriter(w)
	fmt.Fprint(out, preface)
	texts := []string{own.text}
	numbers := map[string]int{words(own.text): 1}
	for _, p := range parts {
		fmt.Fprintf(out, "%s %s (in %s)\n", p.name, p.version, strings.Join(unique(p.programs), ", "))
		for _, n := range p.notices {
			key := words(n.text)
			if numbers[key] == 0 {
				texts = append(texts, n.text)
				numbers[key] = len(texts)
			}
			fmt.Fprintf(out, "    %s: text %d\n", n.file, numbers[key])
		}
	}
	for i, text := range texts {
		fmt.Fprintf(out, "\n======== text %d ========\n\n%s\n", i+1, text)
	}
	return out.Flush()
}

// words returns a text without its layout.
func words(text string) string { return strings.Join(strings.Fields(text), " ") }
