package manifests

import (
	"errors"
	"strings"
)

// errInvalidItem is returned for a List of which an item is not valid YAML. The List can be valid all
// the same, because splitList does not know all forms of YAML.
var errInvalidItem = errors.New("invalid item")

// readItems parses a large List one item at a time, which needs little memory. After an error, the
// document must be parsed as a whole. With errInvalidItem, the content has the problems and the valid
// items.
func (p *parser) readItems(document part) (content, error) {
	list := content{List: true}
	withinLimits := func() bool { return len(list.Objects) <= maxObjects && list.Growth <= p.room }
	var invalid, inseparable error
	rest := document.splitList(func(item part) bool {
		c, err := item.readSmall()
		switch {
		case needsWholeList(err):
			inseparable = err
			return false
		case err != nil:
			invalid, c.Objects = errInvalidItem, []parsedObject{{Problem: err.Error()}}
		case c.List:
			c.Objects = []parsedObject{{Problem: "a List cannot contain another one"}}
		}
		list.Objects = append(list.Objects, c.Objects...)
		list.Growth += c.Growth
		return withinLimits()
	})
	if inseparable != nil {
		return content{}, inseparable
	}
	if !withinLimits() {
		return list, nil // the caller rejects the file
	}
	c, err := rest.readSmall()
	switch {
	case needsWholeList(err):
		return content{}, err
	case err != nil:
		invalid, c.Objects = errInvalidItem, []parsedObject{{Problem: err.Error()}}
	}
	list.Objects = append(list.Objects, c.Objects...)
	list.Growth += c.Growth
	return list, invalid
}

// needsWholeList reports whether the error of a part says nothing about its List: the part is too large
// for the daemon, or uses an anchor of another one.
func needsWholeList(err error) bool {
	if err == nil {
		return false
	}
	return errors.As(err, &sizeError{}) || strings.Contains(err.Error(), "unknown anchor")
}
