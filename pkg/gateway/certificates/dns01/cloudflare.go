package dns01

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/libdns/cloudflare"
	"github.com/libdns/libdns"
)

// Upstream (libdns/cloudflare 0.2.2): a missing zone has no error type. Remove it when it has one.
// TestCloudflare fails if the text changes.
const noSuchZone = "expected 1 zone, got 0 "

// cloudflareAPI changes records at Cloudflare.
type cloudflareAPI struct {
	token     string
	transport http.RoundTripper
}

// Add implements Provider.
func (c cloudflareAPI) Add(ctx context.Context, r Record) error {
	return c.change(ctx, r, (*cloudflare.Provider).AppendRecords)
}

// Remove implements Provider.
func (c cloudflareAPI) Remove(ctx context.Context, r Record) error {
	return c.change(ctx, r, (*cloudflare.Provider).DeleteRecords)
}

type cloudflareCall func(*cloudflare.Provider, context.Context, string, []libdns.Record) ([]libdns.Record, error)

// change makes a call for the closest zone of the account. It does not ask DNS for the zone, because the
// resolver of a LAN can have other ones.
func (c cloudflareAPI) change(ctx context.Context, r Record, call cloudflareCall) error {
	client := &checkedClient{next: http.Client{Transport: c.transport, Timeout: 30 * time.Second}}
	api := &cloudflare.Provider{APIToken: c.token, HTTPClient: client}
	for zone := strings.TrimSuffix(r.Name, "."); strings.Contains(zone, "."); zone = parent(zone) {
		if strings.HasPrefix(zone, "_") {
			continue
		}
		record := libdns.TXT{Name: libdns.RelativeName(r.Name, zone+"."), Text: r.Value, TTL: time.Minute} // Cloudflare's minimum
		_, err := call(api, ctx, zone, []libdns.Record{record})
		if err = cmp.Or(err, client.failed); err == nil {
			return nil
		}
		if !strings.HasPrefix(err.Error(), noSuchZone) {
			return fmt.Errorf("call Cloudflare's API: %w", err)
		}
	}
	return errors.New("the token has no zone for this name at Cloudflare: give it Zone:Read and DNS:Edit, or set gateway.acme.dns.zones")
}

// checkedClient remembers a failed request.
//
// Upstream (libdns/cloudflare 0.2.2): DeleteRecords succeeds if the search for a TXT record fails.
// Remove it when TestCloudflare passes without.
type checkedClient struct {
	next   http.Client
	failed error
}

// Do implements cloudflare.HTTPClient.
func (c *checkedClient) Do(req *http.Request) (*http.Response, error) {
	res, err := c.next.Do(req)
	if err != nil {
		c.failed = err
	} else if res.StatusCode >= http.StatusBadRequest {
		c.failed = errors.New(res.Status)
	}
	return res, err
}
