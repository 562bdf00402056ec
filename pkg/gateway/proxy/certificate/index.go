package certificate

import (
	"cmp"
	"crypto/tls"
	"slices"
	"strings"
	"time"
)

// Index finds certificates by name.
type Index struct {
	byName map[string][]*tls.Certificate // such as www.example.com and *.example.com
	first  *tls.Certificate
}

// NewIndex returns an index of certificates. Earlier ones have priority.
func NewIndex(list []*tls.Certificate) *Index {
	index := &Index{byName: make(map[string][]*tls.Certificate, len(list))}
	for _, c := range list {
		if index.first == nil {
			index.first = c
		}
		for _, name := range namesOf(c) {
			index.byName[name] = append(index.byName[name], c)
		}
	}
	return index
}

// namesOf returns the names and addresses in a certificate, in lower case.
func namesOf(c *tls.Certificate) []string {
	var names []string
	for _, name := range c.Leaf.DNSNames {
		names = append(names, strings.ToLower(name))
	}
	for _, ip := range c.Leaf.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 { // old, but still common in tutorials
		names = []string{strings.ToLower(c.Leaf.Subject.CommonName)}
	}
	return names
}

// SetFirst replaces the result of First, unless c is nil.
func (i *Index) SetFirst(c *tls.Certificate) { i.first = cmp.Or(c, i.first) }

// First returns the first certificate, or nil.
func (i *Index) First() *tls.Certificate { return i.first }

// Find returns the certificate for a client: the first one for its server name that has not expired
// and that the client supports, such as RSA or ECDSA. If there is none, it returns any for this name,
// or nil.
func (i *Index) Find(hello *tls.ClientHelloInfo) *tls.Certificate {
	return find(hello, func(name string) []*tls.Certificate { return i.byName[name] })
}

// FindAmong is like Find for some of the certificates, but returns only one that the client can use.
func (i *Index) FindAmong(allowed []*tls.Certificate, hello *tls.ClientHelloInfo) *tls.Certificate {
	c := find(hello, func(name string) []*tls.Certificate {
		return slices.DeleteFunc(slices.Clone(allowed), func(c *tls.Certificate) bool { return !slices.Contains(i.byName[name], c) })
	})
	if c == nil || time.Now().After(c.Leaf.NotAfter) || hello.SupportsCertificate(c) != nil {
		return nil
	}
	return c
}

func find(hello *tls.ClientHelloInfo, byName func(string) []*tls.Certificate) *tls.Certificate {
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if name == "" {
		return nil
	}
	_, domain, _ := strings.Cut(name, ".")
	var fallback *tls.Certificate
	now := time.Now()
	for _, key := range [...]string{name, "*." + domain} {
		for _, c := range byName(key) {
			if !now.After(c.Leaf.NotAfter) && hello.SupportsCertificate(c) == nil {
				return c
			}
			if fallback == nil {
				fallback = c
			}
		}
	}
	return fallback
}
