package dns01

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/miekg/dns"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/attempts"
)

// maxAliases limits a chain of CNAME records.
const maxAliases = 8

// plainName matches the names that are safe as arguments of a hook. The owner of any domain can choose
// the target of a CNAME record.
var plainName = regexp.MustCompile(`^([a-z0-9_][a-z0-9_-]*\.)+$`)

// Resolver reads records as the ACME server will.
type Resolver struct {
	servers []string // the first one that answers counts
	chosen  bool     // the user has listed the servers
	port    string   // of the servers in NS records
}

// NewResolver returns a Resolver that asks the configured resolvers. Without any, it asks the server for
// updates, and then the resolvers of this machine.
func NewResolver(settings config.ACMEDNS) Resolver {
	r := Resolver{servers: settings.Resolvers, chosen: len(settings.Resolvers) > 0, port: dnsPort}
	if r.chosen {
		return r
	}
	if settings.Provider == config.DNSRFC2136 {
		r.servers = []string{settings.Nameserver}
	}
	if host, err := dns.ClientConfigFromFile("/etc/resolv.conf"); err == nil {
		r.servers = append(r.servers, host.Servers...)
	}
	return r
}

func (r Resolver) ask(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	if len(r.servers) == 0 {
		return nil, errors.New("this machine has no resolver: set gateway.acme.dns.resolvers")
	}
	var failures []error
	for _, server := range r.servers {
		answer, err := query(ctx, withPort(server), m)
		if err == nil {
			return answer, nil
		}
		failures = append(failures, err)
	}
	return nil, attempts.Join(failures...)
}

// RecordName returns the name of the record for a host name or a wildcard. It follows CNAME records.
func (r Resolver) RecordName(ctx context.Context, host string) (string, error) {
	name := dns.CanonicalName("_acme-challenge." + strings.TrimPrefix(host, "*."))
	for range maxAliases {
		if !plainName.MatchString(name) {
			return "", fmt.Errorf("%q is not a valid name for a DNS record", name)
		}
		target, err := r.alias(ctx, name)
		if target == "" {
			return name, err
		}
		// A CNAME record for *.example.com also answers for this name, but only until it has a record.
		if ofAny, err := r.alias(ctx, "_kelp-unused."+parent(name)); err != nil || ofAny == target {
			return name, err
		}
		name = target
	}
	return "", fmt.Errorf("the CNAME records at %s form a loop", name)
}

// alias returns the target of a CNAME record, or "".
func (r Resolver) alias(ctx context.Context, name string) (string, error) {
	answer, err := r.ask(ctx, question(name, dns.TypeCNAME))
	if err != nil {
		return "", fmt.Errorf("look up %s: %w", name, err)
	}
	for _, record := range only[*dns.CNAME](answer.Answer) {
		if strings.EqualFold(record.Hdr.Name, name) {
			return dns.CanonicalName(record.Target), nil
		}
	}
	return "", nil
}
