package proxy

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestOwnErrorsHaveReasons(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("closed", fmt.Sprintf("%s:%d", loopback, reservePort(t)))
	f.service("crashing", backendFor(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	f.service("slow", backendFor(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	slow, private, encrypted := prefix("/backend-timeout", "slow"), prefix("/address-denied", "slow"), prefix("/backend-tls", "slow")
	slow.BackendTimeout, private.AllowedSources = 10*time.Millisecond, []string{"192.0.2.0/24"}
	encrypted.Backends[0].TLS = &routing.BackendTLS{SkipVerify: true}
	read := func(port int32, path string) string {
		response, err := isolated.Get(f.url(port, path))
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
	for _, rule := range []routing.Rule{
		slow, private, encrypted, prefix("/backend-refused", "closed"), prefix("/backend-broken", "crashing"), prefix("/no-endpoint", "empty"), prefix("/invalid-route"),
	} {
		reason := rule.Matches[0].Path.Value[1:]
		f.route(reason, rule)
		f.eventually("the gateway reports "+reason, func() error {
			read(f.http, "/"+reason)
			f.accessLog.Flush()
			for format, text := range map[string]string{
				`kelp_gateway_errors_total{reason="%[1]s",route="HTTPRoute/shop/%[1]s"}`: read(f.manage, "/metrics"),
				`"HTTPRoute/shop/%[1]s":{"%[1]s":`:                                       read(f.manage, routing.ErrorsPath),
				`"reason":"%s"`:                                                          f.log.String(),
			} {
				if want := fmt.Sprintf(format, reason); !strings.Contains(text, want) {
					return fmt.Errorf("%s is missing", want)
				}
			}
			return nil
		})
	}
}
