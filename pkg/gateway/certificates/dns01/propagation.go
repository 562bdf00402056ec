package dns01

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/miekg/dns"
)

// Check returns the TTL of a record if all name servers of its zone that answer have it. It asks the
// resolvers only if none does, because these remember that the record was missing.
func (r Resolver) Check(ctx context.Context, record Record) (ttl time.Duration, err error) {
	answers := askAll(ctx, r.nameServers(ctx, record.Name), record.Name)
	if len(answers) == 0 {
		answer, err := r.ask(ctx, question(record.Name, dns.TypeTXT))
		if err != nil {
			return 0, err
		}
		answers = []serverAnswer{{"the resolver", answer}}
	}
	for _, a := range answers {
		values := only[*dns.TXT](a.Answer)
		if !slices.ContainsFunc(values, func(t *dns.TXT) bool { return strings.Join(t.Txt, "") == record.Value }) {
			return 0, fmt.Errorf("%s did not have the record %s", a.server, record.Name)
		}
		ttl = max(ttl, time.Duration(values[0].Hdr.Ttl)*time.Second)
	}
	return ttl, nil
}

type serverAnswer struct {
	server string
	*dns.Msg
}

// askAll returns the authoritative answers for TXT records. A machine may lack IPv6, and a router may
// block the queries, or answer them itself.
func askAll(ctx context.Context, servers []string, name string) []serverAnswer {
	answers := make([]serverAnswer, len(servers))
	var queries sync.WaitGroup
	for i, server := range servers {
		queries.Go(func() {
			if answer, err := query(ctx, withPort(server), question(name, dns.TypeTXT)); err == nil && answer.Authoritative {
				answers[i] = serverAnswer{server, answer}
			}
		})
	}
	queries.Wait()
	return slices.DeleteFunc(answers, func(a serverAnswer) bool { return a.Msg == nil })
}

// nameServers returns the addresses of the servers of a name's zone, as far as it can find them.
func (r Resolver) nameServers(ctx context.Context, name string) (addresses []string) {
	zone, err := findZone(ctx, name, r.ask)
	if err != nil {
		return nil
	}
	answer, err := r.ask(ctx, question(zone, dns.TypeNS))
	if err != nil {
		return nil
	}
	if r.chosen && answer.Authoritative {
		return r.servers
	}
	for _, server := range only[*dns.NS](answer.Answer) {
		addresses = append(addresses, r.addressesOf(ctx, server.Ns)...)
	}
	return addresses
}

// addressesOf returns one address of each family.
func (r Resolver) addressesOf(ctx context.Context, server string) (addresses []string) {
	for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
		answer, err := r.ask(ctx, question(server, kind))
		if err != nil {
			continue
		}
		if i := slices.IndexFunc(answer.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == kind }); i >= 0 {
			addresses = append(addresses, net.JoinHostPort(dns.Field(answer.Answer[i], 1), r.port))
		}
	}
	return addresses
}
