package proxy

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/certificate"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/internal/cow"
	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// tlsState contains the certificates of a snapshot.
type tlsState struct {
	listeners map[*routing.Listener]*certificate.Index
	clients   map[*routing.Listener]*x509.CertPool // CAs of clients
	automatic *certificate.Set
	fallback  *tls.Certificate
	provided  cow.Map[*tls.Certificate] // those of users, by the name of their document
	naming    cow.Map[[]*routing.Route] // by each of their NamedHosts
}

// certificate returns the certificate for a client.
func (s *tlsState) certificate(host *table.Host, hello *tls.ClientHelloInfo) *tls.Certificate {
	var listeners []*routing.Listener
	if host != nil {
		listeners = host.Listeners
	}
	if c := s.ownCertificate(listeners, hello); c != nil {
		return c
	}
	var expired *tls.Certificate
	for _, l := range listeners {
		c := s.listeners[l].Find(hello)
		if c != nil && time.Now().Before(c.Leaf.NotAfter) {
			return c
		}
		expired = cmp.Or(expired, c)
	}
	if c := cmp.Or(s.automatic.Find(hello), expired); c != nil {
		return c
	}
	for _, l := range listeners {
		if c := s.listeners[l].First(); c != nil {
			return c
		}
	}
	return cmp.Or(s.automatic.First(), s.fallback)
}

// ownCertificate returns a valid certificate that the host's own Ingress names and a listener has, or nil.
func (s *tlsState) ownCertificate(listeners []*routing.Listener, hello *tls.ClientHelloInfo) *tls.Certificate {
	for _, group := range routing.OwnCertificates(table.NameOf(hello.ServerName), s.naming.Get) {
		var own []*tls.Certificate
		for _, name := range group {
			own = append(own, s.provided.Get(name))
		}
		for _, l := range listeners {
			if c := s.listeners[l].FindAmong(own, hello); c != nil {
				return c
			}
		}
	}
	return nil
}

// tlsConfig returns the configuration for the connections of a port. It follows the snapshots.
func (p *port) tlsConfig() *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"h2", "http/1.1"}}
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		s := p.current.Load()
		return s.tls.certificate(p.hostOf(s, hello.ServerName), hello), nil
	}
	usual := config.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		s := p.current.Load()
		host := p.hostOf(s, hello.ServerName)
		if p.passThrough(hello, s, host) {
			return nil, errPassedThrough
		}
		l := host.ClientCAs()
		if l == nil && (host == nil || !host.ChecksClients) {
			return usual, nil
		}
		special := usual.Clone()
		special.SessionTicketsDisabled = true // a session for another name must not replace the certificate
		if l == nil || l.ClientCertificateOptional {
			special.ClientAuth = tls.RequestClientCert
		} else {
			special.ClientAuth, special.ClientCAs = tls.RequireAndVerifyClientCert, s.tls.clients[l]
		}
		return special, nil
	}
	return config
}

// hostOf returns the host for the server name of a connection, or nil.
func (p *port) hostOf(s *snapshot, serverName string) *table.Host {
	if t := s.table.Port(p.number); t != nil {
		return t.HostOf(serverName)
	}
	return nil
}
