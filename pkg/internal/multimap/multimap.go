// Package multimap has maps from a key to a set of values, such as from an object to those that depend
// on it.
package multimap

// Map contains a set of values for each key. It has no empty sets.
type Map[K, V comparable] map[K]map[V]bool

// Set adds a value to the set of a key if present is true, and otherwise removes it.
func (m Map[K, V]) Set(key K, value V, present bool) {
	switch values := m[key]; {
	case present && values == nil:
		m[key] = map[V]bool{value: true}
	case present:
		values[value] = true
	default:
		if delete(values, value); len(values) == 0 {
			delete(m, key)
		}
	}
}
