package manifests

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// content is the result of parsing a part.
type content struct {
	Objects []parsedObject `json:"objects"`
	List    bool           `json:"list"`   // the objects are items of a List
	Growth  int            `json:"growth"` // bytes that aliases add
}

// parsedObject is an object as JSON, or why it is invalid.
type parsedObject struct {
	Ref     Ref             `json:"ref"`
	Text    json.RawMessage `json:"text,omitempty"`
	Problem string          `json:"problem,omitempty"`
}

// sizeError is the error of a part that is too large to be parsed in the daemon.
type sizeError struct{ error }

// readSmall returns the content of a part that is no larger than an object can be, also with its
// aliases expanded. Otherwise the error is a sizeError.
func (p part) readSmall() (content, error) {
	if err := p.checkSize(); err != nil {
		return content{}, sizeError{err}
	}
	c, err := p.read(maxObject)
	if c.Growth > maxObject {
		return c, sizeError{fmt.Errorf("aliases add more than %s", printable.Size(maxObject))}
	}
	return c, err
}

// read returns the content of a part of any size. If aliases add more bytes than room, the content has
// only the growth.
func (p part) read(room int) (content, error) {
	growth, err := p.growth()
	c := content{Growth: growth}
	if err != nil || growth > room {
		return c, err
	}
	o, err := p.parse()
	if err != nil {
		return c, err
	}
	if !o.IsList() {
		c.Objects = []parsedObject{encodeObject(o)}
		return c, nil
	}
	list, err := o.ToList()
	if err != nil {
		return c, fmt.Errorf("read list: %w", err)
	}
	c.List = true
	for i := range min(len(list.Items), maxObjects+1) {
		c.Objects = append(c.Objects, encodeObject(&list.Items[i]))
	}
	return c, nil
}

func encodeObject(o *unstructured.Unstructured) parsedObject {
	if err := checkObject(o); err != nil {
		return parsedObject{Problem: err.Error()}
	}
	text, err := json.Marshal(o.Object)
	switch {
	case err != nil:
		return parsedObject{Problem: err.Error()}
	case len(text) > maxObject:
		return parsedObject{Problem: tooLarge(len(text)).Error()}
	}
	return parsedObject{Ref: refOf(o), Text: text}
}

func tooLarge(size int) error {
	return fmt.Errorf("object has %s; the API server accepts 3 MiB", printable.Size(size))
}

// parse returns the object or the list in a part. The lines in errors are those of the file.
func (p part) parse() (*unstructured.Unstructured, error) {
	text := p.text
	if !bytes.HasSuffix(text, []byte("\n")) { // the last line of a block scalar keeps its line end
		text = append(bytes.Clone(text), '\n')
	}
	fields := map[string]any{}
	if err := yaml.UnmarshalStrict(text, &fields); err != nil {
		return nil, p.explain(err)
	}
	// A line that is indented with no-break spaces becomes a key of the document. A List would lose that
	// item without an error, and its object would be pruned.
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if err := textfile.CheckPasted(key); err != nil {
			return nil, fmt.Errorf("in a key or its indentation: %w", err)
		}
	}
	return &unstructured.Unstructured{Object: fields}, nil
}

// explain returns an error of the YAML parser with the lines of the file.
func (p part) explain(err error) error {
	if strings.Contains(err.Error(), "into Go value of type map[string]interface {}") {
		return errors.New("not a Kubernetes object with apiVersion, kind and metadata")
	}
	return shiftLines(err, p.line-1)
}

// checkObject returns an error for objects that cannot be applied repeatedly.
func checkObject(o *unstructured.Unstructured) error {
	switch {
	case o.GetAPIVersion() == "":
		return errors.New("missing apiVersion")
	case o.GetKind() == "":
		return errors.New("missing kind")
	case o.GroupVersionKind().Group == "kustomize.config.k8s.io":
		return fmt.Errorf("%s: kelp does not run kustomize; keep its inputs elsewhere, and apply its output", o.GetKind())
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
