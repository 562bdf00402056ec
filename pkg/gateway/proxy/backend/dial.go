package backend

import (
	"context"
	"crypto/tls"
	"net"
)

// Dial connects to an endpoint, for a client whose TLS connection the gateway passes through.
func (u *Upstream) Dial(ctx context.Context) (c net.Conn, err error) {
	ctx = context.WithValue(ctx, connectTimeoutKey{}, u.rule.ConnectTimeout)
	if u.fixed != nil {
		return u.clients.http.DialContext(ctx, "tcp", u.fixed.Address)
	}
	err = ErrNoEndpoint
	var failed []*Endpoint
	for e := u.set.pick(nil); e != nil && len(failed) < maxUnreachable; e = u.set.pick(failed) {
		if c, err = dial(u.withTarget(ctx, e), "tcp", e.Address); err == nil || ctx.Err() != nil {
			break
		}
		e.unreachable()
		failed = append(failed, e)
	}
	return c, err
}

// DialEncrypted is like Dial, but uses TLS if the backend has it.
func (u *Upstream) DialEncrypted(ctx context.Context) (net.Conn, error) {
	c, err := u.Dial(ctx)
	if err != nil || u.clients.scheme != "https" {
		return c, err
	}
	config := u.clients.upgrade.TLSClientConfig.Clone()
	config.NextProtos = nil // the protocol is unknown
	encrypted := tls.Client(c, config)
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = c.Close()
		return nil, err
	}
	return encrypted, nil
}
