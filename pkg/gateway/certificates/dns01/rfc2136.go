package dns01

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/miekg/dns"
)

const (
	// updateTTL is short, because the next order for the same record waits for it. It is in seconds.
	updateTTL = 2
	// clockSkew is the difference of clocks in seconds that RFC 8945 recommends to accept.
	clockSkew = 300
)

// updater sends signed updates (RFC 2136) to a name server.
type updater struct{ server, keyName, algorithm, secret string }

func newUpdater(server string, auth credentials) (Provider, error) {
	if err := auth.require("key-name", "secret"); err != nil {
		return nil, err
	}
	u := updater{
		server: withPort(server), keyName: dns.CanonicalName(auth.values["key-name"]), secret: auth.values["secret"],
		algorithm: dns.CanonicalName(cmp.Or(auth.values["algorithm"], dns.HmacSHA256)),
	}
	if _, err := base64.StdEncoding.DecodeString(u.secret); err != nil {
		return nil, fmt.Errorf("%s: the key secret is not in base64, as tsig-keygen prints it", auth.secret)
	}
	if !slices.Contains([]string{dns.HmacSHA1, dns.HmacSHA224, dns.HmacSHA256, dns.HmacSHA384, dns.HmacSHA512}, u.algorithm) {
		return nil, fmt.Errorf("%s: the algorithm is not hmac-sha1, hmac-sha224, hmac-sha256, hmac-sha384 or hmac-sha512", auth.secret)
	}
	return u, nil
}

// Add implements Provider.
func (u updater) Add(ctx context.Context, r Record) error {
	return u.update(ctx, r, (*dns.Msg).Insert)
}

// Remove implements Provider.
func (u updater) Remove(ctx context.Context, r Record) error {
	return u.update(ctx, r, (*dns.Msg).Remove)
}

func (u updater) update(ctx context.Context, r Record, change func(*dns.Msg, []dns.RR)) error {
	// These queries are signed, too: the key can select the view of a server with split DNS.
	zone, err := findZone(ctx, r.Name, u.send)
	if err != nil {
		return err
	}
	update := new(dns.Msg).SetUpdate(zone)
	change(update, []dns.RR{&dns.TXT{Hdr: dns.RR_Header{Name: r.Name, Rrtype: dns.TypeTXT, Ttl: updateTTL}, Txt: []string{r.Value}}})
	if _, err := u.send(ctx, update); err != nil {
		return fmt.Errorf("update zone %s with the key %s: %w", zone, u.keyName, err)
	}
	return nil
}

func (u updater) send(ctx context.Context, m *dns.Msg) (*dns.Msg, error) {
	m.SetTsig(u.keyName, u.algorithm, clockSkew, time.Now().Unix())
	client := dns.Client{Net: "tcp", Timeout: 30 * time.Second, TsigSecret: map[string]string{u.keyName: u.secret}}
	answer, err := exchange(ctx, client, u.server, m)
	if errors.Is(err, dns.ErrAuth) {
		return nil, fmt.Errorf("%s rejects the key %s: check its name, secret and algorithm, the zone and both clocks", u.server, u.keyName)
	}
	return answer, err
}
