package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// All functions of this file redact secrets with Field.Strings. The formatting methods of Config
// make sure that a log message or an error contains no secret.

// String returns the configuration as YAML without secrets.
func (c Config) String() string {
	text, err := c.YAML(nil)
	if err != nil {
		return fmt.Sprintf("(invalid configuration: %v)", err)
	}
	return string(text)
}

// GoString returns the same as String, for %#v.
func (c Config) GoString() string { return c.String() }

// MarshalYAML returns the configuration without secrets.
func (c Config) MarshalYAML() (any, error) { return c.tree(nil), nil }

// YAML returns the whole configuration as a configuration file without secrets. Comments contain
// the origins of values that are not defaults.
func (c Config) YAML(origins Origins) ([]byte, error) {
	return render(c.tree(origins))
}

func render(root *yaml.Node) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := e.Encode(root); err != nil {
		return nil, fmt.Errorf("render configuration: %w", err)
	}
	return b.Bytes(), nil
}

// MarshalJSON returns the configuration without secrets. Booleans and numbers keep their type, all
// other values are strings.
func (c Config) MarshalJSON() ([]byte, error) {
	var tree map[string]any
	if err := c.tree(nil).Decode(&tree); err != nil {
		return nil, fmt.Errorf("render configuration: %w", err)
	}
	return json.Marshal(tree)
}

func (f Field) plainJSON(c Config) any {
	texts := f.Strings(c)
	switch {
	case f.List:
		return texts
	case f.Kind == KindBool, f.Kind == KindPort, f.Kind == KindCount:
		return f.value(&c).Interface()
	}
	return strings.Join(texts, "")
}

// tree returns the configuration as YAML nodes in the order of the struct.
func (c Config) tree(origins Origins) *yaml.Node {
	root := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fields {
		at, name := section(root, f.Path)
		key, value := scalar(name, KindString), f.nodeOf(f.Strings(c))
		if origin, set := origins[f.Path]; set {
			commented := value
			if value.Kind == yaml.SequenceNode && len(value.Content) > 0 {
				commented = key
			}
			commented.LineComment = origin.String()
		}
		at.Content = append(at.Content, key, value)
	}
	return root
}

// section returns the node for the section of a setting and the name of the setting in it. It adds
// a missing section. The caller adds settings in the order of the struct, so the section is the
// last one.
func section(root *yaml.Node, path string) (at *yaml.Node, name string) {
	group, leaf, nested := strings.Cut(path, ".")
	if !nested {
		return root, path
	}
	if n := len(root.Content); n == 0 || root.Content[n-2].Value != group {
		root.Content = append(root.Content, scalar(group, KindString), &yaml.Node{Kind: yaml.MappingNode})
	}
	return section(root.Content[len(root.Content)-1], leaf)
}

func (f Field) nodeOf(texts []string) *yaml.Node {
	if !f.List {
		return scalar(strings.Join(texts, ""), f.Kind)
	}
	list := &yaml.Node{Kind: yaml.SequenceNode}
	if len(texts) == 0 {
		list.Style = yaml.FlowStyle
	}
	for _, text := range texts {
		list.Content = append(list.Content, scalar(text, f.Kind))
	}
	return list
}

func scalar(text string, kind Kind) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: text, Tag: "!!str"}
	if strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII }) {
		n.Style = yaml.DoubleQuotedStyle // without quotes, some of these characters count as mistakes
	}
	switch kind {
	case KindBool:
		n.Tag = "!!bool"
	case KindPort, KindCount:
		n.Tag = "!!int"
	case KindMode:
		n.Style = yaml.DoubleQuotedStyle // 0600 is not a number
	}
	return n
}

// Row is a line of the table of kelp config show.
type Row struct {
	Path   string `json:"path"`
	Flag   string `json:"flag"`
	Value  string `json:"value"` // secrets redacted, lists separated as in the environment
	Origin string `json:"origin"`
}

// Rows returns all settings with their values and origins.
func (c Config) Rows(origins Origins) []Row {
	rows := make([]Row, len(fields))
	for i, f := range fields {
		rows[i] = Row{Path: f.Path, Flag: f.Flag, Value: f.text(c), Origin: origins[f.Path].String()}
	}
	return rows
}
