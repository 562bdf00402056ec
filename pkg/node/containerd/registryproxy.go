package containerd

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/rancher/wharfie/pkg/registries"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// proxyHeader is the header with which containerd authenticates to the proxy.
const proxyHeader = "Kelp-Registry-Proxy"

// registryProxy forwards requests of containerd to registries whose settings containerd does not
// support in hosts.toml: credentials and rewritten repository names. It listens on loopback while
// there is such a registry. Only root can read the secret for it, in hosts.toml.
type registryProxy struct {
	mu        sync.Mutex
	secret    string
	listener  net.Listener
	server    *http.Server
	serving   sync.WaitGroup
	endpoints map[string]*endpoint
}

// needsProxy reports whether containerd must use the proxy for a host.
func needsProxy(c registries.RegistryConfig, rewrites map[string]string) bool {
	user, secret, _ := credentials(c.Auth) // ParseRegistries has checked them
	return len(rewrites) > 0 || user != "" || secret != ""
}

// use replaces the endpoints.
func (p *registryProxy) use(endpoints map[string]*endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endpoints = endpoints
}

// root returns the URL at which containerd reaches an endpoint. It starts the proxy if necessary.
func (p *registryProxy) root(id string) (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener == nil {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return "", fmt.Errorf("listen for the registry proxy: %w", err)
		}
		p.listener, p.secret = l, rand.Text()
		p.server = &http.Server{Handler: p, ReadHeaderTimeout: 10 * time.Second}
		server := p.server
		p.serving.Go(func() {
			if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
				log.L.WithError(err).Error("registry proxy failed")
			}
		})
	}
	return "http://" + p.listener.Addr().String() + "/" + id, nil
}

// hostBehind returns the registry or mirror to which the proxy forwards a request, or else the host of
// the request.
func (p *registryProxy) hostBehind(host, address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return host
	}
	id, _, _ := strings.Cut(strings.TrimPrefix(u.Path, "/"), "/")
	p.mu.Lock()
	defer p.mu.Unlock()
	e, forwarded := p.endpoints[id]
	if !forwarded {
		return host
	}
	root, _ := e.root(u.Query().Get("ns"))
	return root.Host
}

// close stops the proxy. The next call of root starts it again.
func (p *registryProxy) close() {
	p.mu.Lock()
	server := p.server
	p.server, p.listener = nil, nil
	p.mu.Unlock()
	if server != nil {
		_ = server.Close() // it returns only the error of the listener
		p.serving.Wait()
	}
}

// ServeHTTP forwards a request to the endpoint that the first part of its path names.
func (p *registryProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, path, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	p.mu.Lock()
	e, secret := p.endpoints[id], p.secret
	p.mu.Unlock()
	if subtle.ConstantTimeCompare([]byte(r.Header.Get(proxyHeader)), []byte(secret)) != 1 || e == nil || r.Method != http.MethodGet && r.Method != http.MethodHead {
		http.Error(w, "only for containerd", http.StatusForbidden)
		return
	}
	response, err := e.forward(r, path)
	if err != nil {
		log.G(r.Context()).WithError(err).Debug("registry request failed")
		respondWithCause(w, err)
		return
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.Header().Del("WWW-Authenticate") // containerd would respond with the credentials of a pod
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body) // containerd verifies what it receives
}

// respondWithCause puts an error into the status line, which is all that containerd reports to the
// pod. net/http can write only the standard texts there.
func respondWithCause(w http.ResponseWriter, cause error) {
	status := http.StatusBadGateway
	if errors.Is(cause, errDenied) {
		status = http.StatusUnauthorized
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		w.WriteHeader(status)
		return
	}
	defer conn.Close()
	_, _ = fmt.Fprintf(conn, "HTTP/1.1 %d %s: %s\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", // fails if containerd has gone
		status, http.StatusText(status), printable.Line(cause.Error()))
}
