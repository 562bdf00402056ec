package certificates

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"
	"github.com/mholt/acmez/v3/acme"
)

const (
	// askInterval is how often the ACME server is asked when to renew a certificate, unless it says how
	// often. It changes its answer if it must revoke certificates.
	askInterval = 6 * time.Hour
	// askTimeout limits a request, because orders wait for it.
	askTimeout = time.Minute
)

// renewInfo is when the ACME server recommends to renew a certificate.
type renewInfo struct {
	acme.RenewalInfo
	serial string    // of the certificate
	next   time.Time // when to ask again
	// premature is set if the certificate was issued while the clock of the ACME server was ahead.
	premature bool
}

// suggested returns the recommended times for the stored certificates, by host name.
func (c *Controller) suggested(v view) map[string]time.Time {
	times := map[string]time.Time{}
	for host, cert := range v.stored {
		info := c.renewals[host]
		switch {
		case cert.leaf == nil || cert.leaf.SerialNumber.String() != info.serial:
		case info.premature:
			times[host] = v.now
		case info.HasWindow():
			times[host] = info.SelectedTime
		}
	}
	return times
}

// askRenewal asks the ACME server for the time of one renewal, if that is due. It returns when to call
// it again.
func (c *Controller) askRenewal(ctx context.Context, v view) (again time.Duration) {
	again = askInterval
	for _, h := range v.hosts {
		at, asks := c.askTime(v, h)
		if !asks {
			continue
		}
		if at.After(v.now) {
			again = min(again, at.Sub(v.now))
			continue
		}
		cert := v.stored[h.name]
		last, serial := c.renewals[h.name], cert.leaf.SerialNumber.String()
		info := renewInfo{serial: serial, next: v.now.Add(askInterval)}
		if err := c.ask(ctx, v, cert, &info); err != nil && !errors.Is(err, acme.ErrUnsupported) {
			log.G(ctx).WithError(err).WithField("name", h.name).Debug("failed to get ACME renewal information")
		}
		if last.serial == serial && last.SameWindow(info.RenewalInfo) {
			info.SelectedTime = last.SelectedTime // it is random
		}
		c.renewals[h.name] = info
		return time.Millisecond
	}
	return again
}

// askTime returns when to ask for the renewal of a host name's certificate, and false if it is not from
// the ACME server.
func (c *Controller) askTime(v view, h host) (at time.Time, asks bool) {
	cert := v.stored[h.name]
	if cert.leaf == nil || cert.Server != v.acme.Server || !v.orders(h) {
		return time.Time{}, false
	}
	if last := c.renewals[h.name]; last.serial == cert.leaf.SerialNumber.String() {
		at = last.next
	}
	return at, true
}

func (c *Controller) ask(ctx context.Context, v view, cert certificate, info *renewInfo) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	server, err := newServer(v.acme, c.client)
	if err != nil {
		return err
	}
	info.RenewalInfo, err = server.client.GetRenewalInfo(ctx, cert.leaf)
	info.premature = server.isPremature(cert.leaf, v.now)
	if err == nil && info.RetryAfter != nil {
		info.next = later(*info.RetryAfter, v.now.Add(time.Minute))
	}
	return err
}
