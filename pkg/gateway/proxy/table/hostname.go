package table

import (
	"iter"
	"strings"
)

// Hostnames have one of these forms, from the most to the least specific:
//
//	a.example.com    this name
//	?.example.com    names with one more label, as wildcards of Ingresses are defined
//	*.example.com    names with any number of more labels, as those of the Gateway API
//	(empty)          all names

func normalize(hostname string) string { return strings.ToLower(strings.TrimSuffix(hostname, ".")) }

func isWildcard(hostname string) bool {
	return hostname == "" || hostname[0] == '?' || hostname[0] == '*'
}

func singleLabel(hostname string) string {
	hostname = normalize(hostname)
	if domain, ok := strings.CutPrefix(hostname, "*"); ok {
		return "?" + domain
	}
	return hostname
}

// widening returns the hostnames that match all names which hostname matches, beginning with itself.
func widening(hostname string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if hostname != "" && !yield(hostname) {
			return
		}
		domain := hostname
		for {
			i := strings.IndexByte(domain, '.')
			if i < 0 {
				break
			}
			first := len(domain) == len(hostname)
			if first && hostname[0] != '?' && hostname[0] != '*' && !yield("?"+domain[i:]) {
				return
			}
			if !(first && hostname[0] == '*') && !yield("*"+domain[i:]) {
				return
			}
			domain = domain[i+1:]
		}
		yield("")
	}
}

func covers(wide, hostname string) bool {
	for name := range widening(hostname) {
		if name == wide {
			return true
		}
	}
	return false
}

// NameOf returns the name in a Host header, in lower case and without port.
func NameOf(host string) string {
	if i := strings.LastIndexByte(host, ':'); i >= 0 && strings.IndexByte(host[i:], ']') < 0 {
		host = host[:i]
	}
	return normalize(host)
}
