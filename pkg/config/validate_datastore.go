package config

import (
	"net/url"
	"path/filepath"
	"strings"
)

// ExternalEtcd reports whether the endpoint is an etcd cluster and not an SQL database.
func (d Datastore) ExternalEtcd() bool {
	return strings.HasPrefix(d.Endpoint, "https://") || strings.HasPrefix(d.Endpoint, "http://")
}

// EtcdURLs returns the URLs of the members of an external etcd cluster.
func (d Datastore) EtcdURLs() []string {
	var urls []string
	for _, text := range strings.Split(d.Endpoint, ",") {
		urls = append(urls, strings.TrimRight(strings.TrimSpace(text), "/"))
	}
	return urls
}

func (k *checker) datastore() {
	d := k.cfg.Datastore
	switch {
	case k.setHere("datastore.kind") && d.Kind == DatastoreExternal && d.Endpoint == "":
		k.addf("datastore.kind", "external requires datastore.endpoint")
	case d.Kind != DatastoreExternal && d.Kind != DatastoreAuto && d.Endpoint != "":
		k.addConflict(conflict{
			path: "datastore.endpoint", message: "cannot be combined with datastore.kind " + string(d.Kind),
			other: "datastore.kind", mirrored: string(d.Kind) + " cannot be combined with datastore.endpoint",
			fix: "remove one of them",
		})
	}
	if d.Kind != DatastoreEtcd && d.Kind != DatastoreAuto && len(k.cfg.Args.Etcd) > 0 {
		k.addf("args.etcd", "cannot be combined with datastore.kind %s (%s)", d.Kind, k.origins["datastore.kind"])
	}
	for _, f := range []struct{ path, value string }{
		{"datastore.caFile", d.CAFile}, {"datastore.certFile", d.CertFile}, {"datastore.keyFile", d.KeyFile},
	} {
		switch {
		case f.value == "":
		case d.Endpoint == "":
			k.addf(f.path, "requires datastore.endpoint")
		case !filepath.IsAbs(f.value):
			k.addf(f.path, "%q is not an absolute path", f.value)
		}
	}
	switch {
	case d.CertFile != "" && d.KeyFile == "":
		k.addf("datastore.certFile", "requires datastore.keyFile")
	case d.CertFile == "" && d.KeyFile != "":
		k.addf("datastore.keyFile", "requires datastore.certFile")
	}
	k.endpoint()
}

// endpoint checks the URL of an external datastore. No message contains any part of the URL,
// because it can contain a password.
func (k *checker) endpoint() {
	d := k.cfg.Datastore
	const forms = "use https://HOST:2379 for etcd, postgres://USER:PASSWORD@HOST:5432/DATABASE or mysql://USER:PASSWORD@tcp(HOST:3306)/DATABASE"
	switch scheme, rest, found := strings.Cut(d.Endpoint, "://"); {
	case d.Endpoint == "":
	case !found || rest == "":
		k.addf("datastore.endpoint", "not a URL; %s", forms)
	case d.ExternalEtcd():
		for _, text := range d.EtcdURLs() {
			if u, err := url.Parse(text); err != nil || u.Host == "" || u.Path != "" || u.User != nil || u.Scheme != scheme {
				k.addf("datastore.endpoint", "invalid etcd URL; use %s://HOST:2379, separated by commas", scheme)
				break
			}
		}
	case scheme != "postgres" && scheme != "postgresql" && scheme != "mysql":
		k.addf("datastore.endpoint", "unsupported scheme; %s", forms)
	}
}
