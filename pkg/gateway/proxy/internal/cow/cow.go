// Package cow has a map that is copied on write. A snapshot of the gateway shares all of it with the next
// one, except for what a change touches.
package cow

import "github.com/google/btree"

// degree is the degree of the tree. A change copies one node on each level, and a node has fewer than
// twice as many entries.
const degree = 8

// Map is a map with sorted keys. Its zero value is empty. Copy it only with Clone.
type Map[V any] struct{ tree *btree.BTreeG[entry[V]] }

type entry[V any] struct {
	key   string
	value V
}

// Get returns the value of a key, or the zero value.
func (m *Map[V]) Get(key string) V {
	var found entry[V]
	if m.tree != nil {
		found, _ = m.tree.Get(entry[V]{key: key})
	}
	return found.value
}

// First returns the value of the smallest key, or the zero value.
func (m *Map[V]) First() V {
	var found entry[V]
	if m.tree != nil {
		found, _ = m.tree.Min()
	}
	return found.value
}

// Set sets the value of a key.
func (m *Map[V]) Set(key string, value V) {
	if m.tree == nil {
		m.tree = btree.NewG(degree, func(a, b entry[V]) bool { return a.key < b.key })
	}
	m.tree.ReplaceOrInsert(entry[V]{key, value})
}

// Delete removes a key, if it exists.
func (m *Map[V]) Delete(key string) {
	if m.tree != nil {
		m.tree.Delete(entry[V]{key: key})
	}
}

// Clone returns a copy in constant time. Other goroutines can read the copy while m changes.
func (m *Map[V]) Clone() Map[V] {
	if m.tree == nil {
		return Map[V]{}
	}
	return Map[V]{m.tree.Clone()}
}
