package certificate

import (
	"crypto/tls"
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
	index := &Index{byName: map[string][]*tls.Certificate{}}
	for _, c := range list {
		if index.first == nil {
			index.first = c
		}
		names := c.Leaf.DNSNames
		for _, ip := range c.Leaf.IPAddresses {
			names = append(names, ip.String())
		}
		if len(names) == 0 { // old, but still common in tutorials
			names = []string{c.Leaf.Subject.CommonName}
		}
		for _, name := range names {
			name = strings.ToLower(name)
			index.byName[name] = append(index.byName[name], c)
		}
	}
	return index
}

// First returns the first certificate, or nil.
func (i *Index) First() *tls.Certificate { return i.first }

// Find returns the certificate for a client: the first one for its server name that has not expired
// and that the client supports, such as RSA or ECDSA. If there is none, it returns any for this name,
// or nil.
func (i *Index) Find(hello *tls.ClientHelloInfo) *tls.Certificate {
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	if name == "" {
		return nil
	}
	_, domain, _ := strings.Cut(name, ".")
	var fallback *tls.Certificate
	now := time.Now()
	for _, key := range [...]string{name, "*." + domain} {
		for _, c := range i.byName[key] {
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
