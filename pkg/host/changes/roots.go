package changes

import (
	"context"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// roots are the places from which Go reads the CAs of the host: the first bundle that exists, and all files in
// the directories. TestRootsAreThoseOfGo compares the result.
type roots struct{ bundles, dirs []string }

func hostRoots() roots {
	r := roots{
		bundles: []string{
			"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem",
			"/etc/pki/tls/cacert.pem", "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/cert.pem",
		},
		dirs: []string{"/etc/ssl/certs", "/etc/pki/tls/certs"},
	}
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		r.bundles = []string{file}
	}
	if dirs := os.Getenv("SSL_CERT_DIR"); dirs != "" {
		r.dirs = filepath.SplitList(dirs)
	}
	return r
}

// CACertificates returns the fact of the CAs that the host trusts. Go reads them when it first needs them, so
// a change before that needs no restart.
func CACertificates() Fact { return hostRoots().fact(x509.SystemCertPool) }

// fact calls used only when the files have changed and come to rest, because that call can make Go read them.
func (r roots) fact(used func() (*x509.CertPool, error)) Fact {
	seen := r.stamp()
	compared := seen
	differ := false
	return Fact{Name: "CA certificates", Change: func(context.Context) string {
		now := r.stamp()
		if now == seen && now != compared {
			pool, err := used()
			differ = err != nil || !pool.Equal(r.read())
			compared = now
		}
		seen = now
		if !differ {
			return ""
		}
		return "the CA certificates of the host have changed, and connections to registries, buckets and webhooks still use the old ones"
	}}
}

// stamp changes with the files.
func (r roots) stamp() string {
	var stamp strings.Builder
	for _, path := range slices.Concat(r.bundles, r.dirs) {
		if info, err := os.Stat(path); err == nil {
			fmt.Fprintln(&stamp, path, info.Size(), info.ModTime().UnixNano())
		}
	}
	return stamp.String()
}

func (r roots) read() *x509.CertPool {
	pool := x509.NewCertPool()
	for _, file := range r.bundles {
		if text, err := os.ReadFile(file); err == nil {
			pool.AppendCertsFromPEM(text)
			break
		}
	}
	for _, dir := range r.dirs {
		entries, _ := os.ReadDir(dir) // Go also skips what it cannot read.
		for _, e := range entries {
			text, _ := os.ReadFile(filepath.Join(dir, e.Name()))
			pool.AppendCertsFromPEM(text)
		}
	}
	return pool
}
