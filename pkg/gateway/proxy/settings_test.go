package proxy

import (
	"crypto/tls"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestPortRedirectsAllButChallengesAndHTTPSOfProxies(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, echo))
	f.route("web", prefix("/app", "web"), prefix(challengePrefix+"solved", "web"))
	local := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	for _, c := range []struct {
		settings             routing.PortSettings
		request, proto, want string
	}{
		{request: "GET /app/a%2Fb?c=d", want: "301 https://a.test/app/a%2Fb?c=d"},
		{request: "POST /unknown", want: "308 https://a.test/unknown"},
		{request: "GET /app", proto: "https", want: "301 https://a.test/app"},
		{request: "GET " + challengePrefix + "solved", want: "200 "},
		{request: "GET " + challengePrefix + "other", want: "301 https://a.test" + challengePrefix + "other"},
		{request: "GET " + challengePrefix + "../../app", want: "301 https://a.test/app"},
		{routing.PortSettings{TrustedProxies: local}, "GET /app", "https", "200 "},
		{routing.PortSettings{TrustedProxies: local}, "GET /app", "wss", "200 "},
		{routing.PortSettings{TrustedProxies: local}, "GET /app", "http", "301 https://a.test/app"},
		{routing.PortSettings{TemporaryRedirect: true}, "GET /app", "", "302 https://a.test/app"},
		{routing.PortSettings{UnknownProxies: true}, "GET /app", "https", "200 "},
	} {
		c.settings.RedirectToHTTPS = true
		f.documents.Update(document(routing.KindListener, "http", routing.Listener{Parent: "Ingress", Name: "http", Port: f.http, PublicPort: 80, Protocol: routing.HTTP, Settings: &c.settings}))
		f.eventually(c.request+" gets "+c.want, func() error {
			method, path, _ := strings.Cut(c.request, " ")
			r := request(t, method, f.url(f.http, path), "")
			r.Host = "a.test:80"
			r.Header.Set("X-Forwarded-Proto", c.proto)
			response, err := isolated.Transport.RoundTrip(r)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if got := fmt.Sprint(response.StatusCode, " ", response.Header.Get("Location")); got != c.want {
				return fmt.Errorf("got %s", got)
			}
			return nil
		})
	}
}

func TestDefaultCertificateServesNamesWithoutAnother(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.documents.Update(certificateFor("default", "*.example.com"))
	f.documents.Update(document(routing.KindListener, "https", routing.Listener{
		Parent: "Ingress", Name: "https", Port: f.https, PublicPort: 443, Protocol: routing.HTTPS, Certificates: []string{"certificate", "default"}, DefaultCertificate: "default",
	}))
	for _, c := range [][2]string{{"wiki.example.com", "default"}, {"", "default"}, {"app.example.com", "certificate"}} {
		f.eventually(c[0]+" gets the certificate "+c[1], func() error {
			conn, err := tls.Dial("tcp", fmt.Sprintf("%s:%d", loopback, f.https), &tls.Config{InsecureSkipVerify: true, ServerName: c[0]})
			if err != nil {
				return err
			}
			defer conn.Close()
			if got := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; got != c[1] {
				return fmt.Errorf("got %q", got)
			}
			return nil
		})
	}
}

func TestClosedPortServesOnlySolversOfChallenges(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, echo))
	f.route("web", prefix("/", "web"), prefix(challengePrefix+"solved", "web"))
	f.documents.Update(document(routing.KindListener, "http", routing.Listener{
		Parent: "Ingress", Name: "http", Port: f.http, PublicPort: 80, Protocol: routing.HTTP, Settings: &routing.PortSettings{Closed: true},
	}))
	for _, c := range []struct {
		path   string
		status int
	}{{"/", 503}, {challengePrefix + "solved", 200}, {challengePrefix + "other", 503}} {
		f.eventually(fmt.Sprint(c.path, " gets ", c.status), func() error {
			response, err := isolated.Transport.RoundTrip(request(t, "GET", f.url(f.http, c.path), ""))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if response.StatusCode != c.status {
				return fmt.Errorf("got %d", response.StatusCode)
			}
			return nil
		})
	}
}
