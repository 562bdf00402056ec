package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// api is a small API server. Clients receive the events of a path after the objects that exist.
type api struct {
	down   atomic.Bool // does not respond
	mu     sync.Mutex
	events map[string][]string

	paths []string
}

func (a *api) add(path, kind string, object any) {
	text, err := json.Marshal(object)
	if err != nil {
		panic(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.events[path] = append(a.events[path], fmt.Sprintf(`{"type":%q,"object":%s}`, kind, text))
}

func (a *api) next(path string, from int) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.events[path][from:])
}

func (a *api) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	a.paths = append(a.paths, r.URL.Path+" "+r.FormValue("labelSelector"))
	a.mu.Unlock()
	if a.down.Load() {
		panic(http.ErrAbortHandler)
	}
	if r.FormValue("sendInitialEvents") != "true" {
		http.Error(w, "only streams are supported", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	sent, complete := 0, false
	_ = poll.Forever(r.Context(), func(context.Context) error {
		events := a.next(r.URL.Path, sent)
		if !complete && len(events) == 0 && sent > 0 {
			complete = true
			kind, version := "Secret", "v1"
			if strings.Contains(r.URL.Path, "slices") {
				kind, version = "EndpointSlice", "discovery.k8s.io/v1"
			}
			events = []string{fmt.Sprintf(`{"type":"BOOKMARK","object":{"kind":%q,"apiVersion":%q,"metadata":{"resourceVersion":"5","annotations":{"k8s.io/initial-events-end":"true"}}}}`, kind, version)}
			sent--
		}
		for _, e := range events {
			fmt.Fprintln(w, e)
			sent++
		}
		if err := http.NewResponseController(w).Flush(); err != nil {
			return err
		}
		return errors.New("wait for the next event")
	})
}

// recorder is a Target that records calls.
type recorder[T any] struct {
	mu    sync.Mutex
	calls []string
	name  func(*T) string
}

func (r *recorder[T]) note(call string, objects ...*T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for _, o := range objects {
		names = append(names, r.name(o))
	}
	slices.Sort(names)
	call += " " + strings.Join(names, " ")
	r.calls = append(r.calls, call)
}

func (r *recorder[T]) Replace(all []*T) { r.note("replace", all...) }
func (r *recorder[T]) Update(object *T) { r.note("update", object) }
func (r *recorder[T]) Delete(object *T) { r.note("delete", object) }

func (r *recorder[T]) wait(t *testing.T, want ...string) {
	t.Helper()
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if !slices.Equal(r.calls, want) {
			return fmt.Errorf("calls are %q, want %q", r.calls, want)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func TestPassesObjectsToTheirTargets(t *testing.T) {
	t.Parallel()
	const secrets, endpointSlices = "/api/v1/namespaces/kelp-gateway/secrets", "/apis/discovery.k8s.io/v1/endpointslices"
	server := &api{events: map[string][]string{}}
	listening := httptest.NewServer(server)
	defer listening.Close()
	secret := func(name, version string) *corev1.Secret {
		return &corev1.Secret{TypeMeta: metav1.TypeMeta{Kind: "Secret", APIVersion: "v1"}, ObjectMeta: metav1.ObjectMeta{Namespace: routing.Namespace, Name: name, ResourceVersion: version}}
	}
	server.add(secrets, "ADDED", secret("route", "1"))
	server.add(endpointSlices, "ADDED", &discoveryv1.EndpointSlice{TypeMeta: metav1.TypeMeta{Kind: "EndpointSlice", APIVersion: "discovery.k8s.io/v1"}, ObjectMeta: metav1.ObjectMeta{Name: "web"}})

	documents := &recorder[corev1.Secret]{name: func(s *corev1.Secret) string { return s.Name }}
	endpoints := &recorder[discoveryv1.EndpointSlice]{name: func(s *discoveryv1.EndpointSlice) string { return s.Name }}
	s, err := New(&rest.Config{Host: listening.URL}, documents, endpoints)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() { s.Run(ctx) })
	documents.wait(t, "replace route")
	endpoints.wait(t, "replace web")
	server.down.Store(true)
	listening.CloseClientConnections()
	server.add(secrets, "ADDED", secret("other", "2"))
	documents.wait(t, "replace route") // the last state stays in use
	server.down.Store(false)
	documents.wait(t, "replace route", "replace other route")
	server.add(secrets, "MODIFIED", secret("route", "6"))
	server.add(secrets, "DELETED", secret("route", "7"))
	documents.wait(t, "replace route", "replace other route", "update route", "delete route")
	server.mu.Lock()
	defer server.mu.Unlock()
	if !slices.Contains(server.paths, secrets+" "+routing.Label) {
		t.Errorf("the client sent the requests %q, want only documents", server.paths)
	}
}
