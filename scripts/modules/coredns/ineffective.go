package main

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/coredns/caddy/caddyfile"
)

// ineffective returns notes about custom files that CoreDNS accepts, but that have no effect.
func ineffective(c configuration, chosen choice) []note {
	blocks, err := caddyfile.Parse(c.path, strings.NewReader(chosen.corefile), nil)
	if err != nil {
		return nil // a trial has reported it
	}
	var notes []note
	for _, f := range c.custom {
		path := filepath.Join(c.customDir(), f.name)
		switch {
		case slices.ContainsFunc(blocks, func(b caddyfile.ServerBlock) bool { return hidesForward(b, path) }):
			notes = append(notes, note{Key: f.name, Reason: "its forward has no effect, because an earlier one in the block takes all names; " +
				"forward a zone in a key NAME.server, or all names with the setting resolv-conf"})
		case !c.imports(f) && !isMentioned(c, blocks, path):
			notes = append(notes, note{Key: f.name, Reason: "the Corefile does not import it, and no other key refers to it; name it NAME.override or NAME.server"})
		}
	}
	return notes
}

// hidesForward reports whether a file has a directive forward after one that handles all queries.
func hidesForward(block caddyfile.ServerBlock, path string) bool {
	tokens := block.Tokens["forward"]
	first := slices.IndexFunc(tokens, func(t caddyfile.Token) bool { return t.File == path })
	if first < 2 {
		return false
	}
	passesOn := func(t caddyfile.Token) bool { return t.Text == "except" || strings.HasPrefix(t.Text, "next") }
	return tokens[1].Text == "." && !slices.ContainsFunc(tokens[:first], passesOn)
}

// isMentioned reports whether the configuration can use a file, for example as a zone.
func isMentioned(c configuration, blocks []caddyfile.ServerBlock, path string) bool {
	name := filepath.Base(path)
	if slices.ContainsFunc(c.imported(), func(f customFile) bool { return strings.Contains(f.text, name) }) {
		return true // also by a file that is rejected
	}
	refers := func(t caddyfile.Token) bool {
		return t.File == path || filepath.Base(t.Text) == name || filepath.Clean(t.Text) == c.customDir()
	}
	for _, block := range blocks {
		for _, tokens := range block.Tokens {
			if slices.ContainsFunc(tokens, refers) {
				return true
			}
		}
	}
	return false
}
