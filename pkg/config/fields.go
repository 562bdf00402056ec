package config

import (
	"reflect"
	"slices"
	"strings"
)

// Field describes a setting.
type Field struct {
	Path     string   // such as network.clusterCIDRs
	Flag     string   // without dashes: cluster-cidr
	Aliases  []string // other names of the flag
	Env      string   // environment variable, such as KELP_CLUSTER_CIDR
	Kind     Kind     // type of a value
	List     bool     // has any number of values
	Commas   bool     // values of the list can contain commas
	Values   []string // valid values of an enumeration
	Scope    string   // node or cluster
	Change   string   // live, restart or never
	Secret   bool     // the value must not be printed
	Help     string   // the doc comment
	position []int    // index of the field in Config
}

// Kind is the type of a setting in documentation and schema.
type Kind string

// The kinds of settings.
const (
	KindString    Kind = "string"
	KindBool      Kind = "boolean"
	KindCount     Kind = "number"
	KindPort      Kind = "port"
	KindAddress   Kind = "IP address"
	KindPrefix    Kind = "CIDR"
	KindAddresses Kind = "IP address, CIDR or FIRST-LAST"
	KindRange     Kind = "port range"
	KindMode      Kind = "file mode"
	KindTime      Kind = "duration"
	KindEnum      Kind = "enumeration"
)

// Section is a group of settings.
type Section struct {
	Path string // such as network
	Help string
}

var fields, sections = walk()

// Fields returns all settings in the order of the struct.
func Fields() []Field { return fields }

// FieldByFlag returns the setting with this flag or alias.
func FieldByFlag(name string) (Field, bool) {
	return find(func(f Field) bool { return f.Flag == name || slices.Contains(f.Aliases, name) })
}

// fieldByPath returns the setting with this path.
func fieldByPath(path string) (Field, bool) {
	return find(func(f Field) bool { return f.Path == path })
}

func find(wanted func(Field) bool) (Field, bool) {
	i := slices.IndexFunc(fields, wanted)
	if i < 0 {
		return Field{}, false
	}
	return fields[i], true
}

func walk() (leaves []Field, groups []Section) {
	var visit func(t reflect.Type, prefix string, position []int)
	visit = func(t reflect.Type, prefix string, position []int) {
		for i := range t.NumField() {
			sf := t.Field(i)
			if sf.Tag.Get("yaml") == "-" {
				continue
			}
			path := prefix + sf.Tag.Get("yaml")
			at := append(append([]int(nil), position...), i)
			flag := sf.Tag.Get("flag")
			if flag == "" {
				groups = append(groups, Section{Path: path, Help: help[path]})
				visit(sf.Type, path+".", at)
				continue
			}
			f := Field{
				Path: path, Flag: flag, Env: "KELP_" + strings.ToUpper(strings.ReplaceAll(flag, "-", "_")),
				Commas: sf.Tag.Get("commas") == "keep",
				Scope:  sf.Tag.Get("scope"), Change: sf.Tag.Get("change"), Secret: sf.Tag.Get("secret") == "true",
				Help: help[path], position: at,
			}
			if alias := sf.Tag.Get("alias"); alias != "" {
				f.Aliases = strings.Split(alias, ",")
			}
			t := sf.Type
			if f.List = t.Kind() == reflect.Slice; f.List {
				t = t.Elem()
			}
			f.Kind, f.Values = kindOf(t)
			leaves = append(leaves, f)
		}
	}
	visit(reflect.TypeFor[Config](), "", nil)
	return leaves, groups
}
