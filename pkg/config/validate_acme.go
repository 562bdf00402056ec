package config

import (
	"net/mail"
	"net/url"
	"path/filepath"
)

func (k *checker) acme() {
	a := k.cfg.Gateway.ACME
	if parsed, err := mail.ParseAddress(a.Email); a.Email != "" && (err != nil || parsed.Address != a.Email) {
		k.addf("gateway.acme.email", "%q is not an email address such as admin@example.com", a.Email)
	}
	if u, err := url.Parse(a.Server); err != nil || u.Scheme != "https" || u.Host == "" {
		k.addf("gateway.acme.server", "%q is not the directory URL of an ACME server such as %s", a.Server, Default().Gateway.ACME.Server)
	}
	if a.CAFile != "" && !filepath.IsAbs(a.CAFile) {
		k.addf("gateway.acme.caFile", "%q is not an absolute path", a.CAFile)
	}
}
