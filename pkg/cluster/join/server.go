package join

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"path"
	"time"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/counters"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/pki"
)

// startTimeout is how long a request waits for the API server of this server.
const startTimeout = 5 * time.Second

// Options configure a Server.
type Options struct {
	Config    config.Config
	PKI       *pki.Engine
	Documents *state.Store
	Registry  *registry.Controller
	Nodes     *nodecache.Cache
	// AddServer prepares the cluster for another server. It returns a registry.RejectedError if
	// there can be none, or not yet.
	AddServer func(context.Context) error
	// Signed, if set, is called with the name of a node after its certificates were signed.
	Signed func(ctx context.Context, node string)
	// Responds reports whether a machine runs at one of its registered addresses.
	Responds func(context.Context, registry.Machine, netip.Addr) bool
	// Displace, if set, removes ephemeral machines that are gone and have an address of one that joins.
	Displace func(ctx context.Context, want registry.Request, providerID string) error
	// InstallScript is the text of install.sh.
	InstallScript string
	// Generation returns the generation of this server's data.
	Generation func() (fencing.Generation, error)
	// Superseded is called when another server reports that it has newer data.
	Superseded func(context.Context, fencing.Known) error
}

// Server handles requests of machines that join.
type Server struct {
	opts     Options
	cfg      config.Config
	machines *registry.Cache
	tokens   *token.Store
	client   *latest.Value[kubernetes.Interface]
	called   *latest.Value[struct{}]            // set by the first request
	settings *latest.Value[map[string][]string] // the cluster-wide ones of this server
	limits   *limits
	logged   *logLimit
	now      func() time.Time

	requestCounts *counters.Counters // by the last part of the path
	tokenCounts   *counters.Counters // by role
}

// NewServer returns a Server. It rejects requests until Run has connected to the API server.
func NewServer(opts Options) *Server {
	s := &Server{
		opts: opts, cfg: opts.Config, machines: opts.Registry.Machines, tokens: token.NewStore(opts.Config, opts.Documents),
		client: latest.New[kubernetes.Interface](), called: latest.New[struct{}](), settings: latest.Of(opts.Config.ClusterSettings()),
		limits: newLimits(), logged: newLogLimit(), now: time.Now,
	}
	s.requestCounts, s.tokenCounts = newCounters()
	return s
}

// Apply uses the cluster-wide settings of a changed configuration.
func (s *Server) Apply(_ context.Context, cfg config.Config) error {
	s.settings.Set(cfg.ClusterSettings())
	return nil
}

// Register registers the handlers.
func (s *Server) Register(handle func(pattern string, handler http.Handler)) {
	handle("GET "+clusterPath, s.handler(s.getCluster))
	handle("POST "+nodePath, s.handler(s.signNode))
	handle("POST "+serverPath, s.handler(s.addServer))
	handle("POST "+labels.Path, s.handler(s.setLabels))
	handle("GET "+InstallPath+"{file}", http.HandlerFunc(s.download))
	handle("GET "+epochPath, http.HandlerFunc(s.getEpoch))
	handle("POST "+epochPath, http.HandlerFunc(s.supersede))
}

// Ready returns nil when requests are handled.
func (s *Server) Ready(context.Context) error {
	if _, ok, _ := s.client.Peek(); !ok {
		return errors.New("not connected to the API server yet")
	}
	return nil
}

// WaitForRequest returns when the first request arrives, or ctx ends.
func (s *Server) WaitForRequest(ctx context.Context) {
	_, _ = s.called.Get(ctx) // the error only says that ctx is done
}

// Run connects to the API server and handles requests until ctx ends. Meanwhile it synchronizes
// default tokens, settings and the registry with the cluster.
func (s *Server) Run(ctx context.Context) error {
	client, err := kubeclient.New(pki.KubeconfigOf(s.cfg.Paths(), pki.Kelp))
	if err != nil {
		return err
	}
	if err := s.tokens.Publish(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	s.client.Set(client)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return s.tokens.SyncFiles(ctx) })
	group.Go(func() error { return s.opts.Registry.FollowNodes(ctx, client, s.opts.Nodes) })
	group.Go(func() error { return settings.Sync(ctx, s.cfg, s.opts.Documents, s.settings) })
	group.Go(func() error { return s.logged.summarize(ctx) })
	return group.Wait()
}

// request is an authenticated request.
type request struct {
	*http.Request
	client   kubernetes.Interface
	identity identity
}

// handler authenticates requests, passes them to do, and encodes, counts and logs the result.
func (s *Server) handler(do func(context.Context, request) (any, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.called.Set(struct{}{})
		ctx, cancel := context.WithTimeout(r.Context(), startTimeout)
		defer cancel()
		client, err := s.client.Get(ctx)
		if err != nil {
			writeError(w, &httpError{status: http.StatusServiceUnavailable, text: "the server is starting"})
			return
		}
		ctx = r.Context()
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		from := caller{network: networkOf(addressOf(r))}
		entry := log.G(ctx).WithField("address", addressOf(r)).WithField("path", r.URL.Path)
		by, err := s.authenticate(ctx, r)
		var result any
		if err == nil {
			from.identity = by.String()
			entry = entry.WithField("name", from.identity)
			result, err = do(ctx, request{r, client, by})
		}
		var denied *httpError
		kind := path.Base(r.URL.Path)
		switch {
		case err == nil:
			s.requestCounts.Add(kind, accepted)
			level := logrus.InfoLevel // the log has each use of a token
			if by.node != "" {
				level = logrus.DebugLevel
			}
			entry.Log(level, "accepted join request")
			write(w, http.StatusOK, result)
		case errors.As(err, &denied):
			s.requestCounts.Add(kind, rejected)
			if s.logged.allow(from) {
				entry.WithError(denied).Warn("rejected join request")
			}
			writeError(w, denied)
		default:
			s.requestCounts.Add(kind, failed)
			if s.logged.allow(from) {
				entry.WithError(err).Error("join request failed")
			}
			writeError(w, errInternal)
		}
	})
}

// errInternal is what machines learn about an error that is not their fault.
var errInternal = &httpError{status: http.StatusInternalServerError, text: "internal error: see the log of this server"}

func writeError(w http.ResponseWriter, e *httpError) {
	if e.status == http.StatusTooManyRequests || e.status == http.StatusServiceUnavailable {
		w.Header().Set("Retry-After", "1")
	}
	write(w, e.status, errorResponse{e.code, e.text, e.removed})
}

func write(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // a client that has disconnected retries
}

// addressOf returns the IP address of a client.
func addressOf(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}
