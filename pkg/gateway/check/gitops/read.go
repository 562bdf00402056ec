package gitops

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Object is an object with its origin.
type Object struct {
	*unstructured.Unstructured
	File string
	root string // the directory of its topmost kustomization, or of its file
}

// Gap is something that can affect the result and was not checked.
type Gap struct {
	File   string `json:"file"`
	Reason string `json:"reason"`
	// Invalid is set for a mistake in the file.
	Invalid bool `json:"invalid"`
}

// Content is what the files contain.
type Content struct {
	Objects []Object
	// Others are the YAML files without objects, such as values of charts, by name.
	Others map[string][]byte
	Gaps   []Gap
}

type reader struct {
	Content
	relevant    *regexp.Regexp
	seen        map[string]bool // by realPath
	directories []string        // their real paths
}

// Read reads files and directories. The name - is stdin. A file that it cannot read is a Gap if it is
// one of the names, or if its text matches relevant.
func Read(names []string, stdin io.Reader, relevant *regexp.Regexp) (Content, error) {
	r := &reader{Content{Others: map[string][]byte{}}, relevant, map[string]bool{}, nil}
	var files []string
	for _, name := range names {
		switch info, err := os.Stat(name); {
		case name == "-":
			data, err := io.ReadAll(stdin)
			if err != nil {
				return Content{}, fmt.Errorf("read the standard input: %w", err)
			}
			r.parse(name, data, true)
		case err != nil:
			return Content{}, fmt.Errorf("read %s: %w", name, errors.Unwrap(err))
		case info.IsDir():
			files = append(files, r.list(name)...)
		default:
			files = append(files, name)
		}
	}
	r.kustomize(files)
	for _, name := range files {
		if isKustomization(name) || !r.visit(name) {
			continue
		}
		if data, err := os.ReadFile(name); err != nil {
			r.Gaps = append(r.Gaps, Gap{name, errors.Unwrap(err).Error(), true})
		} else {
			r.parse(name, data, slices.Contains(names, name))
		}
	}
	r.setNamespaces()
	r.substitute()
	return r.Content, nil
}

// maxTemplate is the size above which only manifests are read.
const maxTemplate = 1 << 20

// neverDeployed matches the names of documentation, and of the files of tools.
var neverDeployed = regexp.MustCompile(`(?i)^(\.git|\.terraform|\.venv|node_modules|\._.*)$|\.(mdx?|rst|adoc|html)$`)

// list returns the files below a directory. It follows links.
func (r *reader) list(directory string) (files []string) {
	if !r.visit(directory) {
		return nil
	}
	r.directories = append(r.directories, realPath(directory))
	entries, err := os.ReadDir(directory)
	if err != nil {
		r.Gaps = append(r.Gaps, Gap{directory, errors.Unwrap(err).Error(), true})
	}
	for _, e := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return neverDeployed.MatchString(e.Name()) }) {
		name := filepath.Join(directory, e.Name())
		switch info, err := os.Stat(name); {
		case err != nil:
			r.skip(name, errors.Unwrap(err).Error())
		case info.IsDir():
			files = append(files, r.list(name)...)
		case !info.Mode().IsRegular():
		case manifestName.MatchString(name) || info.Size() <= maxTemplate:
			files = append(files, name)
		}
	}
	return files
}

// visit reports whether a path is new.
func (r *reader) visit(name string) bool {
	path := realPath(name)
	seen := r.seen[path]
	r.seen[path] = true
	return !seen
}

func (r *reader) skip(file, reason string) { r.Gaps = append(r.Gaps, Gap{File: file, Reason: reason}) }

func realPath(name string) string {
	name, _ = filepath.Abs(name) // without a working directory, reading the file fails, too
	if target, err := filepath.EvalSymlinks(name); err == nil {
		return target
	}
	return name
}

// Text returns a field that is a string, or "".
func Text(object any, path ...string) string {
	text, _ := Field(object, path...).(string)
	return text
}

// Field returns a field of nested maps, or nil.
func Field(object any, path ...string) any {
	for _, key := range path {
		fields, _ := object.(map[string]any)
		object = fields[key]
	}
	return object
}

// List returns a field that is a list, or nil.
func List(object any, path ...string) []any {
	list, _ := Field(object, path...).([]any)
	return list
}
