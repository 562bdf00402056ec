package proxy

import (
	"bytes"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/quic-go/quic-go/http3"
	"golang.org/x/net/websocket"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// echo responds with what the backend received.
func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Alt-Svc", `h3=":1"`)
	_ = json.NewEncoder(w).Encode(received{r.Method, r.Host, r.RequestURI, string(body), r.Header})
}

type received struct {
	Method, Host, URI, Body string
	Header                  http.Header
}

func get(t *testing.T, client *http.Client, r *http.Request) (*http.Response, received) {
	t.Helper()
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var got received
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	if response.StatusCode == http.StatusOK {
		if err := json.Unmarshal(text, &got); err != nil {
			t.Fatalf("%s: %s", err, text)
		}
	}
	return response, got
}

func request(t *testing.T, method, url, body string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "app.example.com"
	return r
}

func TestForwardsRequestsOfAllProtocols(t *testing.T) {
	t.Parallel()
	f := start(t)
	address := backendFor(t, echo)
	f.service("web", address)
	f.route("web", prefix("/", "web"))
	f.eventually("the route is served", func() error { return status(http.Get(f.url(f.http, "/"))) })

	insecure := &tls.Config{InsecureSkipVerify: true, ServerName: "app.example.com"}
	h2c := &http.Transport{Protocols: &http.Protocols{}}
	h2c.Protocols.SetUnencryptedHTTP2(true)
	h2 := &http.Transport{TLSClientConfig: insecure.Clone(), Protocols: &http.Protocols{}}
	h2.Protocols.SetHTTP2(true)
	h3 := &http3.Transport{TLSClientConfig: insecure}
	defer h3.Close()
	for _, c := range []struct {
		protocol string
		port     int32
		client   http.RoundTripper
	}{{"HTTP/1.1", f.http, &http.Transport{}}, {"HTTP/2.0", f.http, h2c}, {"HTTP/1.1", f.https, &http.Transport{TLSClientConfig: insecure.Clone()}}, {"HTTP/2.0", f.https, h2}, {"HTTP/3.0", f.https, h3}} {
		scheme, public := "http", "80"
		if c.port == f.https {
			scheme, public = "https", "443"
		}
		// A QUIC handshake times out after five seconds. The following requests reuse the connection.
		f.eventually("the client is connected", func() error {
			return status(c.client.RoundTrip(request(t, http.MethodGet, fmt.Sprintf("%s://%s:%d/", scheme, loopback, c.port), "")))
		})
		for _, body := range []string{"", "order", strings.Repeat("large", 100_000)} {
			method := http.MethodGet
			if body != "" {
				method = http.MethodPost
			}
			r := request(t, method, fmt.Sprintf("%s://%s:%d/a%%2Fb?x=1;y&z", scheme, loopback, c.port), body)
			r.Header.Set("X-Forwarded-For", "203.0.113.9")
			r.Header.Set("X-Forwarded-Client-Cert", "forged")
			r.Header.Set("With_underscore", "kept")
			response, got := get(t, &http.Client{Transport: c.client}, r)
			if response.Proto != c.protocol {
				t.Errorf("the response has the protocol %s, want %s", response.Proto, c.protocol)
			}
			if got.Method != method || got.Body != body || got.URI != "/a%2Fb?x=1;y&z" || got.Host != "app.example.com" {
				t.Errorf("%s %s: the backend received %s %s for %s with %d bytes", c.protocol, scheme, got.Method, got.URI, got.Host, len(got.Body))
			}
			for name, want := range map[string]string{
				"X-Forwarded-For": loopback, "X-Real-Ip": loopback, "X-Forwarded-Proto": scheme, "X-Forwarded-Port": public, "X-Forwarded-Host": "app.example.com",
				"X-Forwarded-Client-Cert": "", "With_underscore": "kept",
			} {
				if value := strings.Join(got.Header.Values(name), ","); value != want {
					t.Errorf("%s %s: the backend received %s %q, want %q", c.protocol, scheme, name, value, want)
				}
			}
			want := ""
			if scheme == "https" && c.protocol != "HTTP/3.0" {
				want = `h3=":443"; ma=86400`
			}
			if value := strings.Join(response.Header.Values("Alt-Svc"), ","); value != want {
				t.Errorf("%s %s: the response has Alt-Svc %q, want %q", c.protocol, scheme, value, want)
			}
		}
	}
	f.eventually("requests are in the access log", func() error {
		if !strings.Contains(f.log.String(), `"host":"app.example.com","uri":"/a%2Fb?x=1;y&z","protocol":"HTTP/3.0","status":200`) || !strings.Contains(f.log.String(), `"endpoint":"`+address+`"`) {
			return fmt.Errorf("it contains %s", f.log)
		}
		return nil
	})
	response, err := http.Get(f.url(f.manage, "/metrics"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if !bytes.Contains(text, []byte(`kelp_gateway_requests_total{code="200",route="HTTPRoute/shop/web"}`)) {
		t.Errorf("the metrics do not contain the requests:\n%s", text)
	}
}

func TestForwardsWebSockets(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.service("web", backendFor(t, websocket.Handler(func(c *websocket.Conn) { _, _ = io.Copy(c, c) }).ServeHTTP))
	rule := prefix("/", "web")
	rule.IdleTimeout = 100 * time.Millisecond // does not apply to WebSockets
	f.route("web", rule)
	var c *websocket.Conn
	f.eventually("the WebSocket is open", func() (err error) {
		c, err = websocket.Dial(strings.Replace(f.url(f.http, "/"), "http", "ws", 1), "", "http://app.example.com")
		return err
	})
	defer c.Close()
	talk := func(text string) {
		t.Helper()
		var got string
		if err := websocket.Message.Send(c, text); err != nil {
			t.Fatal(err)
		}
		if err := websocket.Message.Receive(c, &got); err != nil || got != text {
			t.Fatalf("received %q: %v", got, err)
		}
	}
	talk("hello")
	poll.Pause(t.Context(), 2*rule.IdleTimeout)
	talk("hello again")
	// It survives the end of its route, and a shutdown waits for it.
	f.documents.Delete(document(routing.KindRoute, "web", nil))
	f.eventually("the route is gone", func() error {
		if r, err := http.Get(f.url(f.http, "/")); err != nil || r.StatusCode != http.StatusNotFound {
			return fmt.Errorf("%v %w", r, err)
		}
		return nil
	})
	talk("still here")
	f.stop()
	f.eventually("no new connections are accepted", func() error {
		if r, err := http.Get(f.url(f.http, "/")); err == nil {
			return fmt.Errorf("status %d", r.StatusCode)
		}
		return nil
	})
	talk("good bye")
	select {
	case <-f.stopped:
		t.Fatal("the gateway has stopped while a WebSocket was open")
	default:
	}
}
