package certificates

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/pki"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

const app = "app.example.com"

// newCA creates a CA, and returns a function that issues certificates for app.
func newCA(t *testing.T) (pki.Pair, func(issued time.Time, status Status) certificate) {
	t.Helper()
	ca, err := pki.NewCA("test", noon.Add(-365*day))
	if err != nil {
		t.Fatal(err)
	}
	return ca, func(issued time.Time, status Status) certificate {
		pair, err := ca.IssueServing(issued, internalValidity, app)
		if err != nil {
			t.Fatal(err)
		}
		status.Host = app
		return certificate{Status: status, Pair: pair, leaf: leafOf(pair.Cert)}
	}
}

func TestCertificatesToStore(t *testing.T) {
	t.Parallel()
	ca, issue := newCA(t)
	_, issueOther := newCA(t)
	settings := config.Default().Gateway.ACME
	settings.Email = "admin@example.com"
	server := settings.Server
	failure := &Failure{Server: server, Count: 2}
	needed, internal := []host{{name: app}}, []host{{name: app, issuer: routing.IssuerInternal}}
	for name, c := range map[string]struct {
		hosts  []host
		stored []certificate
		want   string // keep, issue or delete
		change bool
	}{
		"new name":                              {needed, nil, "issue", true},
		"valid certificate of the internal CA":  {needed, []certificate{issue(noon, Status{Failure: failure})}, "keep", false},
		"old certificate of the internal CA":    {needed, []certificate{issue(noon.Add(-61*day), Status{})}, "issue", true},
		"certificate of another internal CA":    {needed, []certificate{issueOther(noon, Status{})}, "issue", true},
		"certificate of the ACME server":        {needed, []certificate{issueOther(noon.Add(-61*day), Status{Server: server})}, "keep", false},
		"expired one":                           {needed, []certificate{issueOther(noon.Add(-91*day), Status{Server: server, Failure: failure})}, "issue", true},
		"internal CA selected instead of ACME":  {internal, []certificate{issueOther(noon, Status{Server: server})}, "issue", true},
		"failure of a name without ACME":        {internal, []certificate{issue(noon, Status{Failure: failure})}, "keep", true},
		"damaged certificate":                   {needed, []certificate{{Status: Status{Host: app}}}, "issue", true},
		"name was removed":                      {nil, []certificate{issue(noon, Status{Server: server})}, "keep", true},
		"name without ACME was removed":         {nil, []certificate{issue(noon, Status{})}, "delete", true},
		"name was removed some days ago":        {nil, []certificate{issue(noon, Status{Server: server, UnusedSince: noon.Add(-29 * day)})}, "keep", false},
		"name exists again":                     {needed, []certificate{issue(noon, Status{UnusedSince: noon.Add(-29 * day)})}, "keep", true},
		"name was removed a month ago":          {nil, []certificate{issue(noon, Status{Server: server, UnusedSince: noon.Add(-31 * day)})}, "delete", true},
		"certificate of a removed name expired": {nil, []certificate{issue(noon.Add(-91*day), Status{Server: server, UnusedSince: noon.Add(-day)})}, "delete", true},
	} {
		v := view{now: noon, hosts: c.hosts, stored: map[string]certificate{}, acme: settings, ca: leafOf(ca.Cert)}
		for _, s := range c.stored {
			v.stored[s.Host] = s
		}
		next, changed := v.certificates()
		got := "delete"
		if cert, exists := next[app]; exists && cert.leaf == nil {
			got = "issue"
		} else if exists {
			got = "keep"
		}
		if got != c.want || changed != c.change {
			t.Errorf("%s: %s, changed %t; want %s, %t", name, got, changed, c.want, c.change)
		}
		if c.want == "issue" && len(c.stored) > 0 && len(c.hosts) > 0 && c.hosts[0].issuer == "" && next[app].Failure != c.stored[0].Failure {
			t.Errorf("%s: the failure was not kept", name)
		}
	}
}

func TestTimeOfOrders(t *testing.T) {
	t.Parallel()
	_, issue := newCA(t)
	settings := config.Default().Gateway.ACME
	server := settings.Server
	retry := noon.Add(time.Hour)
	for name, c := range map[string]struct {
		email     string
		issuer    routing.Issuer
		stored    certificate
		suggested time.Time
		want      time.Time // zero for now
		none      bool
	}{
		"no email address":                  {none: true},
		"annotation without an address":     {issuer: routing.IssuerACME},
		"internal CA selected":              {email: "a@b.c", issuer: routing.IssuerInternal, none: true},
		"only the internal certificate":     {email: "a@b.c", stored: issue(noon, Status{})},
		"certificate of another server":     {email: "a@b.c", stored: issue(noon, Status{Server: "https://staging"})},
		"certificate of this server":        {email: "a@b.c", stored: issue(noon, Status{Server: server}), want: noon.Add(60*day - 20*time.Minute)},
		"renewal that the server suggests":  {email: "a@b.c", stored: issue(noon, Status{Server: server}), suggested: noon.Add(day), want: noon.Add(day)},
		"suggestion after the expiry":       {email: "a@b.c", stored: issue(noon, Status{Server: server}), suggested: noon.Add(91 * day), want: noon.Add(60*day - 20*time.Minute)},
		"after a failure":                   {email: "a@b.c", stored: issue(noon, Status{Failure: &Failure{Server: server, Retry: retry}}), want: retry},
		"after a failure of another server": {email: "a@b.c", stored: issue(noon, Status{Failure: &Failure{Server: "https://staging", Retry: retry}})},
	} {
		settings.Email = c.email
		v := view{now: noon, hosts: []host{{name: app, issuer: c.issuer}, {name: "web.local"}}, acme: settings, stored: map[string]certificate{app: c.stored}, suggested: map[string]time.Time{}}
		if !c.suggested.IsZero() {
			v.suggested[app] = c.suggested
		}
		o, found := v.nextOrder()
		if found == c.none || found && (o.host.name != app || !o.at.Equal(c.want)) {
			t.Errorf("%s: got %v at %s, %t; want %s", name, o.host, o.at, found, c.want)
		}
	}
}

func TestNamesWithoutFailuresAreOrderedFirst(t *testing.T) {
	t.Parallel()
	settings := config.Default().Gateway.ACME
	settings.Email = "admin@example.com"
	failed := certificate{Status: Status{Host: app, Failure: &Failure{Server: settings.Server, Count: 3, Retry: noon.Add(-time.Hour)}}}
	v := view{now: noon, hosts: []host{{name: app}, {name: "new.example.com"}}, acme: settings, stored: map[string]certificate{app: failed}}
	if o, _ := v.nextOrder(); o.host.name != "new.example.com" {
		t.Errorf("%s is the next order", o.host.name)
	}
	v.hosts = []host{{name: app, object: object{namespace: "bank"}}, {name: "another.example.com", object: object{namespace: "bank"}}, {name: "new.example.com", object: object{namespace: "shop"}}}
	if o, _ := v.nextOrder(); o.host.name != "new.example.com" {
		t.Errorf("%s is the next order, of a namespace with failures", o.host.name)
	}
}

// Let's Encrypt accepts five failed validations of a name per hour.
func TestFailedOrdersBackOff(t *testing.T) {
	t.Parallel()
	const server = "https://acme.example.com"
	now, o, inFirstHour := noon, order{}, 0
	for range 12 {
		if now.Before(noon.Add(time.Hour)) {
			inFirstHour++
		}
		o.last.Failure = o.failed(server, "no such host", now, time.Time{})
		if pause := o.last.Failure.Retry.Sub(now); pause < firstRetry || pause > lastRetry {
			t.Errorf("pause of %s after %d failures", pause, o.last.Failure.Count)
		}
		now = o.last.Failure.Retry
	}
	if inFirstHour > 4 || o.last.Failure.Count != 12 {
		t.Errorf("%d orders in the first hour; %+v", inFirstHour, o.last.Failure)
	}
	if f := o.failed(server, "rate limit", noon, noon.Add(7*day)); !f.Retry.Equal(noon.Add(7 * day)) {
		t.Errorf("the next order is at %s, before the server accepts it", f.Retry)
	}
	if f := o.failed("https://other.example.com", "", noon, time.Time{}); f.Count != 1 {
		t.Errorf("failures of another server count: %+v", f)
	}
}
