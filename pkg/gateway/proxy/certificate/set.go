package certificate

import (
	"crypto/tls"
	"slices"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/internal/cow"
)

// Set is an Index whose certificates can be replaced one by one. Those with a smaller ID have priority.
// Its zero value is empty.
type Set struct {
	byID   cow.Map[*tls.Certificate]
	byName cow.Map[named]
}

// named are the certificates for a name, sorted by ID. Clones share the slices.
type named struct {
	ids  []string
	list []*tls.Certificate
}

// Put replaces the certificate with an ID. If c is nil, it removes it.
func (s *Set) Put(id string, c *tls.Certificate) {
	if old := s.byID.Get(id); old != nil {
		s.byID.Delete(id)
		for _, name := range namesOf(old) {
			n := s.byName.Get(name)
			if i, _ := slices.BinarySearch(n.ids, id); len(n.ids) > 1 {
				s.byName.Set(name, named{slices.Concat(n.ids[:i], n.ids[i+1:]), slices.Concat(n.list[:i], n.list[i+1:])})
			} else {
				s.byName.Delete(name)
			}
		}
	}
	if c == nil {
		return
	}
	s.byID.Set(id, c)
	for _, name := range namesOf(c) {
		n := s.byName.Get(name)
		i, _ := slices.BinarySearch(n.ids, id)
		s.byName.Set(name, named{slices.Insert(slices.Clone(n.ids), i, id), slices.Insert(slices.Clone(n.list), i, c)})
	}
}

// Clone returns a copy in constant time. Other goroutines can read the copy while s changes.
func (s *Set) Clone() *Set { return &Set{s.byID.Clone(), s.byName.Clone()} }

// First returns the first certificate, or nil.
func (s *Set) First() *tls.Certificate { return s.byID.First() }

// Find is like Index.Find.
func (s *Set) Find(hello *tls.ClientHelloInfo) *tls.Certificate {
	return find(hello, func(name string) []*tls.Certificate { return s.byName.Get(name).list })
}
