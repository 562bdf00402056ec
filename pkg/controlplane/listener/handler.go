package listener

import (
	"context"
	"net/http"
	"os"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"

	"github.com/kelp-project/kelp/pkg/process/timerslack"
)

// apiTimeout is how long requests wait for the API server to start, which takes about two seconds.
// After that, clients get status 503 and retry.
const apiTimeout = 5 * time.Second

// ServeHTTP handles a request. It does not clean paths as http.ServeMux does, because the API
// server must see what the client sent.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	trackClient(r)
	switch path := r.URL.Path; {
	case path == "/ping":
		if s.opts.PingHeader != nil {
			s.opts.PingHeader(w.Header())
		}
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = w.Write([]byte("pong\n"))
	case path == "/cacerts":
		s.serveCA(w)
	case strings.HasPrefix(path, ownPrefix):
		s.mux.ServeHTTP(w, r)
	default:
		s.serveAPI(w, r)
	}
}

func (s *Server) serveCA(w http.ResponseWriter) {
	pem, err := os.ReadFile(s.opts.CAFile)
	if err != nil {
		writeStatus(w, http.StatusServiceUnavailable, "the cluster CA does not exist yet")
		return
	}
	w.Header().Set("Content-Type", "application/x-pem-file")
	_, _ = w.Write(pem)
}

func (s *Server) serveAPI(w http.ResponseWriter, r *http.Request) {
	api, ok := s.waitAPI(r.Context())
	if !ok {
		writeStatus(w, http.StatusServiceUnavailable, "the Kubernetes API server is starting")
		return
	}
	if !s.checkNode(w, r) || !s.checkUser(w, r) {
		return
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(api.Context, cancel)()
	timerslack.CountRequest()
	if startsApplication(r) {
		timerslack.ExpectWork()
	}
	skipLocalCompression(r)
	api.Handler.ServeHTTP(w, r.WithContext(ctx))
}

// startsApplication reports whether a request creates a pod or a claim.
func startsApplication(r *http.Request) bool {
	isPodOrClaim := strings.HasSuffix(r.URL.Path, "/pods") || strings.HasSuffix(r.URL.Path, "/persistentvolumeclaims")
	return r.Method == http.MethodPost && isPodOrClaim
}

// waitAPI returns the API server. It waits up to apiTimeout for its start.
func (s *Server) waitAPI(ctx context.Context) (API, bool) {
	if api, ok, _ := s.opts.API.Peek(); ok && api.Context.Err() == nil {
		return api, true
	}
	ctx, cancel := context.WithTimeout(ctx, s.apiTimeout)
	defer cancel()
	for {
		api, ok, changed := s.opts.API.Peek()
		if ok && api.Context.Err() == nil {
			return api, true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return API{}, false
		}
	}
}

var statusCodec = func() runtime.Encoder {
	scheme := runtime.NewScheme()
	metav1.AddToGroupVersion(scheme, metav1.Unversioned)
	return json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, json.SerializerOptions{})
}()

// writeStatus responds with an error in the format of the Kubernetes API, so that kubectl shows the
// message and clients retry.
func writeStatus(w http.ResponseWriter, code int, message string) {
	status := &metav1.Status{
		TypeMeta: metav1.TypeMeta{Kind: "Status", APIVersion: "v1"},
		Status:   metav1.StatusFailure,
		Message:  message,
		Reason:   metav1.StatusReasonServiceUnavailable,
		Code:     int32(code),
	}
	switch code {
	case http.StatusNotFound:
		status.Reason = metav1.StatusReasonNotFound
	case http.StatusUnauthorized:
		status.Reason = metav1.StatusReasonUnauthorized
	default:
		status.Details = &metav1.StatusDetails{RetryAfterSeconds: 1}
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = statusCodec.Encode(status, w)
}
