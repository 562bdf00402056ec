package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// decoder merges a YAML file into a Config. It reads nodes instead of decoding into the struct, so
// that it finds all errors at once and knows the line of each value.
type decoder struct {
	file    string
	cfg     *Config
	origins Origins
	lines   map[string]int // line of each setting of this file, by path; sections end with a dot
	errs    []error
}

// decode merges a file into cfg and records the origins. The error contains all problems of the
// file; cfg is incomplete then.
func decode(file string, text []byte, cfg *Config, origins Origins) error {
	d := &decoder{file: file, cfg: cfg, origins: origins, lines: map[string]int{}}
	text = textfile.Decode(text)
	stream := yaml.NewDecoder(bytes.NewReader(text))
	var doc yaml.Node
	if err := stream.Decode(&doc); errors.Is(err, io.EOF) {
		return nil // empty, or comments only
	} else if err != nil {
		d.findDataDir(text)
		return d.syntaxError(err)
	}
	if err := d.rest(stream); err != nil {
		return err
	}
	switch root := resolve(doc.Content[0]); {
	case root.Kind == yaml.MappingNode:
		d.mapping(root, "")
	case isNull(root):
	default:
		d.fail(root, "expected settings such as node-name: alpha, got %s", describe(root))
	}
	return errors.Join(d.errs...)
}

// rest reads the documents after the first one. They must be empty, as after a final ---.
func (d *decoder) rest(stream *yaml.Decoder) error {
	for {
		var doc yaml.Node
		switch err := stream.Decode(&doc); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return d.syntaxError(err)
		case !isNull(doc.Content[0]):
			d.fail(&doc, "unexpected second YAML document; a configuration file contains one")
		}
	}
}

func (d *decoder) fail(at *yaml.Node, format string, args ...any) {
	d.errs = append(d.errs, fmt.Errorf("%s:%d: %s", d.file, max(at.Line, 1), fmt.Sprintf(format, args...)))
}

// dataDirLine matches the data directory in a file with a syntax error. kelp finds the last valid
// configuration there.
var dataDirLine = regexp.MustCompile(`(?m)^(?:dataDir|data-dir):[ \t]*["']?(/[^"'\s]*)`)

func (d *decoder) findDataDir(text []byte) {
	if m := dataDirLine.FindSubmatch(text); m != nil {
		d.cfg.DataDir = string(m[1])
	}
}

var yamlLine = regexp.MustCompile(`^(?:yaml: )?(?:line (\d+): )?(?s:(.*))$`)

// yamlGrammar matches the errors in which the YAML package counts lines from 0 and not from 1
// (v3.0.5, parser.fail).
var yamlGrammar = regexp.MustCompile(`^did not find expected (<|node content|'-' indicator|key|',' or)`)

// syntaxError returns an error of the YAML package with file and line in front.
func (d *decoder) syntaxError(err error) error {
	m := yamlLine.FindStringSubmatch(err.Error())
	line, convErr := strconv.Atoi(m[1])
	if convErr != nil {
		line = 1
	} else if yamlGrammar.MatchString(m[2]) {
		line++
	}
	return fmt.Errorf("%s:%d: invalid YAML: %s", d.file, line, m[2])
}

// mapping reads the keys of a section, or of the whole file if the prefix is "".
func (d *decoder) mapping(node *yaml.Node, prefix string) {
	for i := 0; i+1 < len(node.Content); i += 2 {
		key, value := node.Content[i], resolve(node.Content[i+1])
		if key.Kind != yaml.ScalarNode {
			d.fail(key, "expected the name of a setting, got %s", describe(key))
			continue
		}
		if key.Tag == "!!merge" {
			d.fail(key, "merge keys (<<) are not supported")
			continue
		}
		name, extend := strings.CutSuffix(key.Value, "+")
		if d.section(key, value, prefix, extend) {
			continue
		}
		f, ok := fieldByPath(prefix + name)
		if !ok && prefix == "" {
			f, ok = FieldByFlag(name)
			ok = ok && len(name) > 1 // short flags such as -t are not keys
		}
		if !ok && prefix == "" && d.k3sSetting(key, value, name) {
			continue
		}
		if !ok {
			d.fail(key, "unknown key %q%s", prefix+key.Value, suggestKey(prefix, name))
			continue
		}
		d.setting(f, key, value, extend)
	}
}

// k3sSetting reads a setting that only k3s has. It returns false for other keys.
func (d *decoder) k3sSetting(key, value *yaml.Node, name string) bool {
	if _, known := k3sSettings[name]; !known {
		return false
	}
	if isNull(value) {
		return true
	}
	texts, ok := d.texts(Field{Path: name, List: true, Commas: true}, value)
	if ok {
		d.origins.isK3s(name, texts, Origin{File: d.file, Line: key.Line})
	}
	return true
}

// section reads a section and returns false if the key does not name one.
func (d *decoder) section(key, value *yaml.Node, prefix string, extend bool) bool {
	path := prefix + key.Value
	if extend || !slices.ContainsFunc(sections, func(s Section) bool { return s.Path == path }) {
		return false
	}
	if _, isFlag := FieldByFlag(key.Value); isFlag && prefix == "" && value.Kind != yaml.MappingNode && !isNull(value) {
		return false // network and datastore are flags, too
	}
	if _, isK3s := k3sSettings[key.Value]; isK3s && prefix == "" && value.Kind == yaml.ScalarNode && !isNull(value) {
		return false // log is a file in k3s
	}
	if line, duplicate := d.lines[path+"."]; duplicate {
		d.fail(key, "%s: duplicate key, first set on line %d", path, line)
		return true
	}
	d.lines[path+"."] = key.Line
	switch {
	case value.Kind == yaml.MappingNode:
		d.mapping(value, path+".")
	case !isNull(value):
		d.fail(value, "%s: expected a mapping, got %s", path, describe(value))
	}
	return true
}

func (d *decoder) setting(f Field, key, value *yaml.Node, extend bool) {
	if line, duplicate := d.lines[f.Path]; duplicate {
		d.fail(key, "%s: duplicate key, first set on line %d", f.Path, line)
		return
	}
	d.lines[f.Path] = key.Line
	if f.List && isNull(value) {
		return // a template had no items, or all are commented out
	}
	for _, n := range append([]*yaml.Node{value}, value.Content...) {
		// In straight quotes, a value can contain anything.
		if err := textfile.CheckPasted(n.Value); err != nil && n.Style == 0 {
			d.fail(n, "%s: %v", f.Path, err)
			return
		}
	}
	texts, ok := d.texts(f, value)
	if !ok {
		return
	}
	if extend && !f.List {
		d.fail(key, "%s: not a list; remove the + from the key", f.Path)
		return
	}
	first, added := 0, len(texts)
	if extend {
		texts = append(f.plain(*d.cfg), texts...)
		first = len(texts) - added
	}
	v, err := f.parseAll(texts)
	if err != nil {
		d.fail(value, "%s: %v", f.Path, err)
		return
	}
	f.value(d.cfg).Set(v)
	d.origins[f.Path] = Origin{File: d.file, Line: key.Line, Extended: extend}
	if f.Commas {
		d.argumentLines(f, value, first, added)
	}
}

// argumentLines records the line of each argument of a component. Arguments are validated later, by
// the package of the component.
func (d *decoder) argumentLines(f Field, value *yaml.Node, first, added int) {
	d.origins.deleteItems(f.Path, first)
	for i := range added {
		line := value.Line
		if value.Kind == yaml.SequenceNode {
			line = value.Content[i].Line
		}
		d.origins[itemPath(f.Path, first+i)] = Origin{File: d.file, Line: line}
	}
}

// texts returns the scalars of a setting. A list can be a YAML list or a scalar with commas.
func (d *decoder) texts(f Field, value *yaml.Node) ([]string, bool) {
	switch {
	case isNull(value):
		d.fail(value, "%s: missing value; set one or remove the line", f.Path)
	case value.Kind == yaml.ScalarNode:
		return f.Split(value.Value), true
	case value.Kind == yaml.SequenceNode && f.List:
		texts := []string{}
		for _, item := range value.Content {
			item = resolve(item)
			if item.Kind != yaml.ScalarNode || isNull(item) {
				d.fail(item, "%s: expected a string in the list, got %s", f.Path, describe(item))
				return nil, false
			}
			texts = append(texts, item.Value)
		}
		return texts, true
	case f.List:
		d.fail(value, "%s: expected a list, got %s", f.Path, describe(value))
	default:
		d.fail(value, "%s: expected a single value, got %s", f.Path, describe(value))
	}
	return nil, false
}

// resolve follows aliases. The limit stops at an alias that points to itself.
func resolve(n *yaml.Node) *yaml.Node {
	for range 8 {
		if n.Kind != yaml.AliasNode || n.Alias == nil {
			return n
		}
		n = n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null" }

func describe(n *yaml.Node) string {
	switch {
	case isNull(n):
		return "nothing"
	case n.Kind == yaml.MappingNode:
		return "a mapping"
	case n.Kind == yaml.SequenceNode:
		return "a list"
	case n.Kind == yaml.ScalarNode:
		return "a single value"
	}
	return "an alias"
}
