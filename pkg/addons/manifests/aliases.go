package manifests

import (
	"encoding/json"
	"regexp"

	"go.yaml.in/yaml/v3"
)

const (
	// maxGrowth is how many bytes aliases may add to a file. The YAML parser limits only the number of
	// values that they add, and one value can have megabytes.
	maxGrowth = 256 << 20
	// endless is more than any limit, and small enough to be added without an overflow.
	endless = 2 * maxGrowth
)

var (
	anchorName = regexp.MustCompile(`&[\w-]+`)
	aliasName  = regexp.MustCompile(`\*[\w-]+`)
)

// mayHaveAliases reports whether a name follows both & and * in a text. It is cheaper than parsing.
func mayHaveAliases(text []byte) bool {
	anchors := map[string]bool{}
	eachName(anchorName, text, func(name string) { anchors[name] = true })
	found := false
	eachName(aliasName, text, func(name string) { found = found || anchors[name] })
	return found
}

// eachName calls f with each match, without its first character.
func eachName(pattern *regexp.Regexp, text []byte, f func(string)) {
	for at := pattern.FindIndex(text); at != nil; at = pattern.FindIndex(text) {
		f(string(text[at[0]+1 : at[1]]))
		text = text[at[1]:]
	}
}

// growth returns about how many bytes of JSON the aliases of a part add, without expanding them.
func (p part) growth() (int, error) {
	if !mayHaveAliases(p.text) {
		return 0, nil
	}
	var root yaml.Node
	if err := yaml.Unmarshal(p.text, &root); err != nil {
		return 0, p.explain(err)
	}
	return anchorSizes{}.addedIn(&root), nil
}

// anchorSizes has the expanded size of each value that an alias refers to.
type anchorSizes map[*yaml.Node]int

// addedIn returns the size of all aliases in a value.
func (s anchorSizes) addedIn(n *yaml.Node) int {
	if n.Kind == yaml.AliasNode {
		return s.sizeOf(n)
	}
	added := 0
	for _, inner := range n.Content {
		added = min(added+s.addedIn(inner), endless)
	}
	return added
}

// sizeOf returns the size of a value with its aliases expanded.
func (s anchorSizes) sizeOf(n *yaml.Node) int {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	size, known := s[n]
	if known {
		return size
	}
	if n.Anchor != "" {
		s[n] = endless // if it contains itself
	}
	text, _ := json.Marshal(n.Value) // a string has no error
	size = len(text) + len(",")
	for _, inner := range n.Content {
		size = min(size+s.sizeOf(inner), endless)
	}
	if n.Anchor != "" {
		s[n] = size
	}
	return size
}
