package manifests

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
)

// part is a document of a file, or an item of a list. Its text is not a copy.
type part struct {
	text []byte
	line int // in the file, from 1
}

// withLineFeeds converts all line ends of YAML to the one that split knows.
func withLineFeeds(data []byte) []byte {
	if bytes.IndexByte(data, '\r') < 0 {
		return data
	}
	data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")) // a copy
	for i, c := range data {
		if c == '\r' {
			data[i] = '\n'
		}
	}
	return data
}

// isBlank reports whether a line has at most a comment.
func isBlank(line []byte) bool {
	line = bytes.TrimSpace(line)
	return len(line) == 0 || line[0] == '#'
}

// startsWithToken reports whether a line starts with a token that white space follows.
func startsWithToken(line []byte, token string) bool {
	rest, found := bytes.CutPrefix(line, []byte(token))
	return found && (len(rest) == 0 || rest[0] == ' ' || rest[0] == '\t' || rest[0] == '\n')
}

// split returns the documents of a YAML stream, without those that contain only comments.
func split(text []byte) iter.Seq[part] {
	return func(yield func(part) bool) {
		var start, first, offset, number int // first is 0 until the document has content
		for line := range bytes.Lines(text) {
			number++
			if startsWithToken(line, "---") {
				if first > 0 && !yield(part{text[start:offset], first}) {
					return
				}
				first = 0
				if rest := bytes.TrimLeft(line[len("---"):], " \t"); !isBlank(rest) { // the document starts in this line
					start, first = offset+len(line)-len(rest), number
				}
			} else if first == 0 && !isBlank(line) {
				start, first = offset, number
			}
			offset += len(line)
		}
		if first > 0 {
			yield(part{text[start:], first})
		}
	}
}

// checkSize returns an error if the part is too large for the daemon. Indentation and lines with comments
// do not count: they are two thirds of some CustomResourceDefinitions, and are not sent to the API server.
func (p part) checkSize() error {
	size, values := 0, 0
	for line := range bytes.Lines(p.text) {
		if line = bytes.TrimSpace(line); isBlank(line) {
			continue
		}
		size, values = size+len(line), values+1
		for _, c := range line[:len(line)-1] {
			if c == ',' || c == '[' || c == '{' {
				values++
			}
		}
	}
	switch {
	case size > maxObject:
		return tooLarge(size)
	case size > anyObject && values > maxValues:
		return fmt.Errorf("object has about %d values; the maximum is %d", values, maxValues)
	}
	return nil
}

// splitList calls item for each item of a list in JSON or in the block style of YAML, until it returns
// false. It returns the document with no items, or the document itself if it is no such list.
func (p part) splitList(item func(part) bool) (rest part) {
	if bytes.HasPrefix(bytes.TrimSpace(p.text), []byte("{")) {
		return p.splitJSON(item)
	}
	return p.splitYAML(item)
}

func (p part) splitJSON(item func(part) bool) (rest part) {
	d := json.NewDecoder(bytes.NewReader(p.text))
	if _, err := d.Token(); err != nil {
		return p
	}
	for {
		key, err := d.Token()
		if key == "items" {
			break
		}
		if err != nil || d.Decode(&skippedValue{}) != nil {
			return p
		}
	}
	if t, _ := d.Token(); t != json.Delim('[') {
		return p
	}
	start := int(d.InputOffset())
	offset, line := 0, p.line
	for d.More() {
		var value skippedValue
		if d.Decode(&value) != nil {
			break // the rest has the error
		}
		end := int(d.InputOffset())
		text := p.text[end-value.size : end]
		line += bytes.Count(p.text[offset:end], []byte("\n"))
		if offset = end; !item(part{text, line - bytes.Count(text, []byte("\n"))}) {
			break
		}
	}
	return p.without(start, max(start, offset), "")
}

// skippedValue is a JSON value of which only the size is known.
type skippedValue struct{ size int }

// UnmarshalJSON implements json.Unmarshaler.
func (v *skippedValue) UnmarshalJSON(text []byte) error {
	v.size = len(text)
	return nil
}

func (p part) splitYAML(item func(part) bool) (rest part) {
	items, start, depth, offset := -1, -1, 0, 0 // offsets of the first and the current item; their indentation
	inItems, number, first := false, p.line-1, 0
	for line := range bytes.Lines(p.text) {
		number++
		content := bytes.TrimLeft(line, " ")
		indentation := len(line) - len(content)
		if !inItems {
			inItems = startsWithToken(line, "items:") && isBlank(line[len("items:"):])
		} else if startsWithToken(content, "-") && (items < 0 || indentation == depth) {
			if items < 0 {
				items, depth = offset, indentation
			} else if !item(withoutDash(p.text[start:offset], depth, first)) {
				return p.without(items, offset, "") // with the items that are left
			}
			start, first = offset, number
		} else if !isBlank(line) && (items < 0 || indentation <= depth) {
			break
		}
		offset += len(line)
	}
	if items < 0 {
		return p
	}
	item(withoutDash(p.text[start:offset], depth, first))
	return p.without(items, offset, "  []")
}

// withoutDash returns an item of a YAML sequence as a document.
func withoutDash(text []byte, dash, line int) part {
	text = bytes.Clone(text)
	text[dash] = ' '
	return part{text, line}
}

// without returns the part with another text between two offsets. Lines keep their numbers.
func (p part) without(start, end int, instead string) part {
	lines := bytes.Repeat([]byte("\n"), bytes.Count(p.text[start:end], []byte("\n")))
	return part{bytes.Join([][]byte{p.text[:start], []byte(instead), lines, p.text[end:]}, nil), p.line}
}
