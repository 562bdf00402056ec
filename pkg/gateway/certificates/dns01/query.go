package dns01

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/kelp-project/kelp/pkg/internal/attempts"
)

const (
	dnsPort      = "53"
	queryTimeout = 3 * time.Second
)

func withPort(server string) string {
	if _, _, err := net.SplitHostPort(server); err == nil {
		return server
	}
	return net.JoinHostPort(server, dnsPort)
}

// parent returns a name without its first label.
func parent(name string) string {
	_, rest, _ := strings.Cut(name, ".")
	return rest
}

func question(name string, kind uint16) *dns.Msg { return new(dns.Msg).SetQuestion(name, kind) }

// query asks a server by UDP, and by TCP if the answer is too long or is lost.
func query(ctx context.Context, server string, m *dns.Msg) (*dns.Msg, error) {
	answer, overUDP := exchange(ctx, dns.Client{Timeout: queryTimeout}, server, m)
	if overUDP == nil && !answer.Truncated {
		return answer, nil
	}
	answer, err := exchange(ctx, dns.Client{Net: "tcp", Timeout: queryTimeout}, server, m)
	if err != nil {
		return nil, attempts.Join(overUDP, err)
	}
	return answer, nil
}

// exchange sends a message. A name that does not exist is not an error.
func exchange(ctx context.Context, client dns.Client, server string, m *dns.Msg) (*dns.Msg, error) {
	conn, err := client.DialContext(ctx, server)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })() // the library only uses the deadline
	answer, _, err := client.ExchangeWithConnContext(ctx, m, conn)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", server, err)
	}
	if answer.Rcode != dns.RcodeSuccess && answer.Rcode != dns.RcodeNameError {
		return nil, fmt.Errorf("%s answers %s", server, dns.RcodeToString[answer.Rcode])
	}
	return answer, nil
}

// only returns the records of one type.
func only[T dns.RR](all []dns.RR) (found []T) {
	for _, rr := range all {
		if record, ok := rr.(T); ok {
			found = append(found, record)
		}
	}
	return found
}

// findZone returns the zone that contains a name.
func findZone(ctx context.Context, name string, ask func(context.Context, *dns.Msg) (*dns.Msg, error)) (string, error) {
	for ; name != ""; name = parent(name) {
		answer, err := ask(ctx, question(name, dns.TypeSOA))
		if err != nil {
			return "", fmt.Errorf("find zone: %w", err)
		}
		zones := only[*dns.SOA](slices.Concat(answer.Answer, answer.Ns))
		isAlias := len(only[*dns.CNAME](answer.Answer)) > 0 // then the zone is that of its target
		if len(zones) > 0 && !isAlias {
			return dns.CanonicalName(zones[0].Hdr.Name), nil
		}
	}
	return "", errors.New("find zone: no SOA record")
}
