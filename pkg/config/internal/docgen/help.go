package docgen

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Help returns the doc comments of the fields of the struct Config and its nested structs, which
// the Go files declare, by the path of the setting or section. A field without a comment is an
// error.
func Help(files ...string) (map[string]string, error) {
	structs := map[string]*ast.StructType{}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			return nil, fmt.Errorf("parse %s: %w", file, err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if t, ok := n.(*ast.TypeSpec); ok {
				if s, ok := t.Type.(*ast.StructType); ok {
					structs[t.Name.Name] = s
				}
			}
			return true
		})
	}
	if structs["Config"] == nil {
		return nil, fmt.Errorf("parse %s: struct Config not found", strings.Join(files, ", "))
	}
	help := map[string]string{}
	return help, addHelp(help, structs, "Config", "")
}

// addHelp adds the comments of a struct's fields. The prefix is the path of the struct and a dot.
func addHelp(help map[string]string, structs map[string]*ast.StructType, name, prefix string) error {
	for _, f := range structs[name].Fields.List {
		tag, err := strconv.Unquote(f.Tag.Value)
		if err != nil {
			return fmt.Errorf("read tag of %s.%s: %w", name, f.Names[0].Name, err)
		}
		if reflect.StructTag(tag).Get("yaml") == "-" {
			continue
		}
		path := prefix + reflect.StructTag(tag).Get("yaml")
		help[path] = strings.Join(strings.Fields(f.Doc.Text()), " ")
		if help[path] == "" {
			return fmt.Errorf("%s.%s has no doc comment, which is its help text", name, f.Names[0].Name)
		}
		if t, ok := f.Type.(*ast.Ident); ok && structs[t.Name] != nil {
			if err := addHelp(help, structs, t.Name, path+"."); err != nil {
				return err
			}
		}
	}
	return nil
}

// HelpFile returns the content of zz_help.go.
func HelpFile(help map[string]string) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString("// Code generated from config.go by go generate. DO NOT EDIT.\n\npackage config\n\nvar help = map[string]string{\n")
	for _, path := range slices.Sorted(maps.Keys(help)) {
		fmt.Fprintf(&b, "%q: %q,\n", path, help[path])
	}
	b.WriteString("}\n")
	return format.Source(b.Bytes())
}
