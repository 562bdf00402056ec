package manifests

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// maxFile is the maximum size of a manifest in bytes.
const maxFile = 64 << 20

// Document is an object with its position in a file.
type Document struct {
	Object *unstructured.Unstructured
	Number int // number of the YAML document, from 1
	Line   int // first line of the document, from 1
}

// Parse returns all objects of a YAML or JSON manifest, including those in lists. The error
// contains all problems, with document and line; the valid objects are returned anyway.
func Parse(name string, data []byte) ([]Document, error) {
	data = textfile.Decode(data)
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s: not a UTF-8 text file", name)
	}
	var docs []Document
	var problems []error
	for i, part := range split(lineEnds.Replace(string(data))) {
		objects, err := parseDocument(part.text)
		// As for kubectl, a value can contain anything.
		if m := textfile.FindInYAML([]byte(part.text)); m != nil && (err != nil || !m.InValue) {
			objects, err = nil, fmt.Errorf("line %d: %s", m.Line, m.Text)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: document %d, line %d: %w", name, i+1, part.line, shiftLines(err, part.line-1)))
		}
		for _, o := range objects {
			docs = append(docs, Document{Object: o, Number: i + 1, Line: part.line})
		}
	}
	return docs, errors.Join(problems...)
}

// lineEnds converts all line ends of YAML to the one that split knows.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

type part struct {
	text string
	line int
}

// split returns the documents of a YAML stream, without those that contain only comments.
func split(text string) []part {
	var parts []part
	var current strings.Builder
	first, blank := 0, true
	flush := func() {
		if !blank {
			parts = append(parts, part{current.String(), first})
		}
		current.Reset()
		first, blank = 0, true
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		trimmed := strings.TrimRight(line, "\r\n")
		if trimmed == "---" || strings.HasPrefix(trimmed, "--- ") || strings.HasPrefix(trimmed, "---\t") {
			flush()
			continue
		}
		if content := strings.TrimSpace(trimmed); blank && content != "" && !strings.HasPrefix(content, "#") {
			first, blank = number, false
		}
		if !blank {
			current.WriteString(trimmed + "\n")
		}
	}
	flush()
	return parts
}

func parseDocument(text string) ([]*unstructured.Unstructured, error) {
	content := map[string]any{}
	if err := yaml.UnmarshalStrict([]byte(text), &content); err != nil {
		if strings.Contains(err.Error(), "into Go value of type map[string]interface {}") {
			return nil, errors.New("not a Kubernetes object with apiVersion, kind and metadata")
		}
		return nil, err
	}
	o := &unstructured.Unstructured{Object: content}
	if o.IsList() {
		list, err := o.ToList()
		if err != nil {
			return nil, fmt.Errorf("read list: %w", err)
		}
		var objects []*unstructured.Unstructured
		var problems []error
		for i := range list.Items {
			if err := checkObject(&list.Items[i]); err != nil {
				problems = append(problems, fmt.Errorf("item %d: %w", i+1, err))
				continue
			}
			objects = append(objects, &list.Items[i])
		}
		return objects, errors.Join(problems...)
	}
	if err := checkObject(o); err != nil {
		return nil, err
	}
	return []*unstructured.Unstructured{o}, nil
}

// checkObject returns an error for objects that cannot be applied repeatedly.
func checkObject(o *unstructured.Unstructured) error {
	switch {
	case o.GetAPIVersion() == "":
		return errors.New("missing apiVersion")
	case o.GetKind() == "":
		return errors.New("missing kind")
	case o.GetName() == "" && o.GetGenerateName() != "":
		return fmt.Errorf("%s: generateName is not supported; set metadata.name", o.GetKind())
	case !nameIsString(o):
		return fmt.Errorf("%s: metadata.name is not a string; put it in quotes", o.GetKind())
	case o.GetName() == "":
		return fmt.Errorf("%s: missing metadata.name", o.GetKind())
	}
	return nil
}

// nameIsString returns false for names such as y, on and 1, which have another type in YAML.
func nameIsString(o *unstructured.Unstructured) bool {
	metadata, ok := o.Object["metadata"].(map[string]any)
	if !ok || metadata["name"] == nil {
		return true
	}
	_, ok = metadata["name"].(string)
	return ok
}

var lineNumber = regexp.MustCompile(`\bline (\d+)`)

// shiftLines converts the line numbers in an error of the YAML parser from lines of the document to
// lines of the file.
func shiftLines(err error, by int) error {
	text := strings.TrimPrefix(err.Error(), "error converting YAML to JSON: ")
	text = lineNumber.ReplaceAllStringFunc(text, func(m string) string {
		n, _ := strconv.Atoi(strings.TrimPrefix(m, "line "))
		return "line " + strconv.Itoa(n+by)
	})
	return errors.New(strings.ReplaceAll(text, "\n", " "))
}
