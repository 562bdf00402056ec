package manifests

import (
	"bytes"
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

const (
	// maxFile is the maximum size of a manifest in bytes.
	maxFile = 64 << 20
	// maxObject is the maximum size of an object, see part.checkSize. The API server accepts 3 MiB.
	maxObject = 4 << 20
	// maxValues is the maximum number of values in an object. The parser needs up to 1 kB for each. They
	// are estimated from lines and punctuation, so the limit does not apply up to the size anyObject,
	// which is enough for a ConfigMap with any text.
	maxValues, anyObject = 250_000, 5 << 18
	// maxObjects is the number of objects at which parsing stops. No Addon can list that many.
	maxObjects = 50_000
	// maxProblems is the number of problems that are reported for a file.
	maxProblems = 100
)

// Document is an object with its position in a file.
type Document struct {
	Object *unstructured.Unstructured
	Number int // number of the YAML document, from 1
	Line   int // first line of the document, from 1
}

// Parse returns all objects of a YAML or JSON manifest, including those in lists. The error
// contains the problems, with document and line; the valid objects are returned anyway.
func Parse(name string, data []byte) (docs []Document, err error) {
	err = parseEach(name, data, func(d Document) { docs = append(docs, d) })
	return docs, err
}

// errTooMany is the problem of a file with more than maxObjects.
var errTooMany = fmt.Errorf("more than %d objects; split it into files of at most 10,000", maxObjects)

// parseEach is Parse with a function that gets each object. Only one of them needs to be in memory.
func parseEach(name string, data []byte, found func(Document)) error {
	data = textfile.Decode(data)
	if !utf8.Valid(data) {
		return fmt.Errorf("%s: not a UTF-8 text file", name)
	}
	p := &parser{name: name, found: found}
	for document := range split(withLineFeeds(data)) {
		p.at = Document{Number: p.at.Number + 1, Line: document.line}
		if p.document(document); p.objects > maxObjects {
			return fmt.Errorf("%s: %w", name, errTooMany)
		}
	}
	return joinFirst(p.problems)
}

// joinFirst joins at most maxProblems errors, so that an Addon can contain them.
func joinFirst(errs []error) error {
	if more := len(errs) - maxProblems; more > 0 {
		errs = append(errs[:maxProblems:maxProblems], fmt.Errorf("and %d more", more))
	}
	return errors.Join(errs...)
}

// parser parses the documents of a file.
type parser struct {
	name     string
	found    func(Document)
	at       Document // position of the current document
	objects  int      // valid and invalid ones
	problems []error
}

// document parses a document. Of a list that is larger than an object can be, it parses each item
// separately.
func (p *parser) document(document part) {
	items := 0
	if document.checkSize() != nil {
		document = document.splitList(func(item part) bool {
			items++
			o, err := item.parse()
			if err != nil && strings.Contains(err.Error(), "unknown anchor") {
				err = fmt.Errorf("%w; the items of a List of this size cannot share anchors: split it into smaller Lists", err)
			}
			p.add(o, err, fmt.Sprintf("item %d: ", items))
			return p.objects <= maxObjects
		})
	}
	o, err := document.parse()
	if err != nil || !o.IsList() {
		p.add(o, err, "")
		return
	}
	list, err := o.ToList()
	if err != nil {
		p.add(nil, fmt.Errorf("read list: %w", err), "")
		return
	}
	for i := range list.Items {
		p.add(&list.Items[i], nil, fmt.Sprintf("item %d: ", items+i+1))
	}
}

// add adds an object, or why it is invalid.
func (p *parser) add(o *unstructured.Unstructured, err error, item string) {
	if p.objects++; err == nil {
		err = checkObject(o)
	}
	if err != nil {
		p.problems = append(p.problems, fmt.Errorf("%s: document %d, line %d: %s%w", p.name, p.at.Number, p.at.Line, item, err))
		return
	}
	p.found(Document{Object: o, Number: p.at.Number, Line: p.at.Line})
}

// parse returns the object or the list in a part. The lines in errors are those of the file.
func (p part) parse() (*unstructured.Unstructured, error) {
	if err := p.checkSize(); err != nil {
		return nil, err
	}
	text := p.text
	if !bytes.HasSuffix(text, []byte("\n")) { // the last line of a block scalar keeps its line end
		text = append(bytes.Clone(text), '\n')
	}
	content := map[string]any{}
	err := yaml.UnmarshalStrict(text, &content)
	// As for kubectl, a value can contain anything.
	if m := textfile.FindInYAML(text); m != nil && (err != nil || !m.InValue) {
		err = fmt.Errorf("line %d: %s", m.Line, m.Text)
	}
	switch {
	case err == nil:
		return &unstructured.Unstructured{Object: content}, nil
	case strings.Contains(err.Error(), "into Go value of type map[string]interface {}"):
		return nil, errors.New("not a Kubernetes object with apiVersion, kind and metadata")
	}
	return nil, shiftLines(err, p.line-1)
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
