package backend

import (
	"context"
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
		if c, err = dial(ctx, "tcp", e.Address); err == nil || ctx.Err() != nil {
			break
		}
		e.unreachable()
		failed = append(failed, e)
	}
	return c, err
}
