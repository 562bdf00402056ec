package certificates

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/containerd/log"
	"github.com/mholt/acmez/v3/acme"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/certificates/dns01"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// propagationTimeout is how long an order waits for its record to reach the name servers.
	propagationTimeout = 2 * time.Minute
	// settleTime follows the propagation: one address can stand for name servers in many places.
	settleTime = 10 * time.Second
	// maxCacheTime limits the wait for the ACME server to forget the last value of a record.
	maxCacheTime = time.Minute
)

// dnsSolver solves the DNS-01 challenge of one order.
type dnsSolver struct {
	records  *dnsRecords
	provider dns01.Provider
	resolver dns01.Resolver
	name     string // of the record

	ttl    time.Duration // for which the ACME server may cache the record
	failed error         // why the record was not added
	unseen error         // why the wait for it timed out
}

// solverFor does what needs no order, so that its failures do not count towards rate limits.
func (r *dnsRecords) solverFor(ctx context.Context, settings config.ACMEDNS, host string) (s *dnsSolver, err error) {
	s = &dnsSolver{records: r, resolver: dns01.NewResolver(settings)}
	if s.provider, err = r.provider(ctx, settings); err != nil {
		return nil, err
	}
	s.name, err = s.resolver.RecordName(ctx, host)
	return s, err
}

func (s *dnsSolver) record(c acme.Challenge) dns01.Record {
	return dns01.Record{Name: s.name, Value: c.DNS01KeyAuthorization()}
}

// Present adds the record.
func (s *dnsSolver) Present(ctx context.Context, c acme.Challenge) error {
	s.failed = s.records.add(ctx, s.provider, s.record(c))
	return s.failed
}

// Wait waits until the name servers have the record. A timeout does not prevent the validation: with
// split DNS, the ACME server sees records that this machine does not.
func (s *dnsSolver) Wait(ctx context.Context, c acme.Challenge) error {
	limited, cancel := context.WithTimeout(ctx, s.records.propagationTimeout)
	defer cancel()
	if poll.Retry(limited, "", poll.Backoff{Min: time.Second, Max: 5 * time.Second}, func(context.Context) error {
		s.ttl, s.unseen = s.resolver.Check(ctx, s.record(c)) // the timeout must not replace the result
		return s.unseen
	}) != nil && ctx.Err() == nil {
		log.G(ctx).WithError(s.unseen).Warn("failed to confirm DNS record, validating anyway; with split DNS, set gateway.acme.dns.resolvers")
	}
	// A domain and its wildcard have the same record, and so can names with a CNAME record.
	poll.Pause(ctx, max(min(s.ttl, settleTime), time.Until(s.records.cached[s.name])))
	return ctx.Err()
}

// CleanUp removes the record.
func (s *dnsSolver) CleanUp(ctx context.Context, c acme.Challenge) error {
	now := time.Now()
	maps.DeleteFunc(s.records.cached, func(_ string, until time.Time) bool { return until.Before(now) })
	s.records.cached[s.name] = now.Add(min(s.ttl, maxCacheTime))
	err := s.records.remove(ctx, s.provider, s.record(c))
	if err != nil && s.failed == nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).WithField("name", s.name).WithField("retry", sweepInterval).Warn("failed to remove DNS record")
	}
	return err
}

// explain returns the error of an order with what the solver has observed.
func (s *dnsSolver) explain(err error) error {
	if s.failed != nil {
		return s.failed // without the URL of the order, so that equal failures have equal texts
	}
	if err != nil && s.unseen != nil {
		return fmt.Errorf("%s; before that, %w", reasonOf(err), s.unseen)
	}
	return err
}
