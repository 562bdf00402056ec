package guide

import (
	"embed"
	"fmt"
	"slices"
	"strings"
)

//go:embed testdata
var blocks embed.FS

// Block returns the text of a file in testdata.
func Block(name string) string {
	text, err := blocks.ReadFile("testdata/" + name)
	if err != nil {
		panic(err) // the name is wrong
	}
	return string(text)
}

// Without returns a text without the lines that contain one of the words. It panics if the text
// lacks a word.
func Without(text string, words ...string) string {
	for _, word := range words {
		kept := ""
		for line := range strings.Lines(text) {
			if !strings.Contains(line, word) {
				kept += line
			}
		}
		if kept == text {
			panic(fmt.Sprintf("the block does not contain %q", word))
		}
		text = kept
	}
	return text
}

// Command returns the lines of the table NAME.args: a component and its flags.
func Command(name string) []string { return strings.Fields(Block(name + ".args")) }

// Keep returns a command without some flags. It panics if the command lacks one of them.
func Keep(command []string, without ...string) []string {
	left := slices.DeleteFunc(slices.Clone(command), func(arg string) bool {
		name, _, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		return slices.Contains(without, name)
	})
	if len(left)+len(without) != len(command) {
		panic(fmt.Sprintf("removed %d flags of %d, want %d", len(command)-len(left), len(command), len(without)))
	}
	return left
}
