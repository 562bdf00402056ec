package manifests

import (
	"context"
	"errors"
	"fmt"
	"unicode/utf8"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

const (
	// maxFile is the maximum size of a manifest in bytes.
	maxFile = 64 << 20
	// maxObject is the maximum size of an object as JSON, and of a text that the daemon parses itself.
	// The API server accepts 3 MiB.
	maxObject = 4 << 20
	// maxValues is the maximum number of values in such a text. The parser needs up to 1 kB for each. They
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

// Parse returns all objects of a small YAML or JSON manifest, including those in lists. The error
// contains the problems, with document and line; the valid objects are returned anyway.
func Parse(name string, data []byte) ([]Document, error) {
	entries, problems := (&parser{name: name, room: maxObject}).parse(data)
	var docs []Document
	for _, e := range entries {
		o, err := e.object()
		if err != nil {
			return nil, err
		}
		docs = append(docs, Document{Object: o, Number: e.number, Line: e.line})
	}
	return docs, problems
}

// entriesOf is Parse for a file of any size, on a machine with an amount of available memory in bytes.
func entriesOf(ctx context.Context, name string, data []byte, memory uint64) ([]entry, error) {
	p := &parser{name: name, room: int(min(maxGrowth, memory/4))}
	p.readLarge = func(document part) (content, error) {
		return document.readInChild(ctx, p.room, memory/4*3) // the rest is for the result, and for pods
	}
	return p.parse(data)
}

// parser parses the documents of a file.
type parser struct {
	name string
	room int // bytes that aliases may still add
	// readLarge reads a document that is too large for the daemon. If it is nil, that is an error.
	readLarge func(part) (content, error)

	objects  int // valid and invalid ones
	entries  []entry
	problems []error
}

// parse returns the valid objects of a file, and its problems. It returns no objects if the file as a
// whole exceeds a limit.
func (p *parser) parse(data []byte) ([]entry, error) {
	data = textfile.Decode(data)
	if !utf8.Valid(data) {
		return nil, fmt.Errorf("%s: not a UTF-8 text file", p.name)
	}
	number, room := 0, p.room
	for document := range split(withLineFeeds(data)) {
		number++
		c, err := p.read(document)
		if err != nil {
			c.List, c.Objects = false, []parsedObject{{Problem: err.Error()}}
		}
		p.room -= c.Growth
		p.objects += len(c.Objects)
		switch {
		case p.room < 0:
			return nil, fmt.Errorf("%s: document %d, line %d: aliases add more than %s to the file: use fewer aliases, or split the file", p.name, number, document.line, printable.Size(room))
		case p.objects > maxObjects:
			return nil, fmt.Errorf("%s: more than %d objects; split it into files of at most 10,000", p.name, maxObjects)
		}
		p.add(c, number, document.line)
	}
	return p.entries, joinFirst(p.problems)
}

// read returns the content of a document. It tries the ways that need the least memory first.
func (p *parser) read(document part) (content, error) {
	c, err := document.readSmall()
	if !errors.As(err, &sizeError{}) || c.Growth > p.room {
		return c, err
	}
	items, err := p.readItems(document)
	if err == nil {
		return items, nil
	}
	whole, wholeErr := content{}, err
	if p.readLarge != nil {
		whole, wholeErr = p.readLarge(document)
	}
	whole.Growth = max(whole.Growth, c.Growth) // it also counts if the child has failed
	if wholeErr != nil && errors.Is(err, errInvalidItem) {
		return items, nil // it has the same mistake, and also the valid items
	}
	return whole, wholeErr
}

// add adds the objects of a document, or why they are invalid.
func (p *parser) add(c content, number, line int) {
	for i, o := range c.Objects {
		if o.Problem == "" {
			p.entries = append(p.entries, entry{ref: o.Ref, number: number, line: line, text: o.Text})
			continue
		}
		if c.List {
			o.Problem = fmt.Sprintf("item %d: %s", i+1, o.Problem)
		}
		p.problems = append(p.problems, fmt.Errorf("%s: document %d, line %d: %s", p.name, number, line, printable.RedactValue(o.Problem)))
	}
}

// joinFirst joins at most maxProblems errors, so that an Addon can contain them.
func joinFirst(errs []error) error {
	if more := len(errs) - maxProblems; more > 0 {
		errs = append(errs[:maxProblems:maxProblems], fmt.Errorf("and %d more", more))
	}
	return errors.Join(errs...)
}
