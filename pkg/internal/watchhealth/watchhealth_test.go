package watchhealth

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

func TestWatchesThatKeepFailingAreReported(t *testing.T) {
	t.Parallel()
	var status atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(int(status.Load()))
	}))
	defer server.Close()
	var m Monitor
	config := &rest.Config{Host: server.URL}
	m.Observe(config)
	watch := func(code int32) {
		status.Store(code)
		grants := metadata.NewForConfigOrDie(config).Resource(schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "grants"})
		if w, err := grants.Watch(t.Context(), metav1.ListOptions{}); err == nil {
			w.Stop()
		}
	}
	const path = "/apis/example.com/v1/grants"
	if watch(http.StatusNotFound); m.Err() != nil {
		t.Errorf("one failure is reported: %s", m.Err())
	}
	later := m.failing[path].first.Add(patience)
	m.record(path, false, errors.New("404 Not Found"), later)
	m.record(path, false, nil, later) // a list that succeeds does not show that the watch does
	if err := m.errAt(later); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("after repeated failures: %v", err)
	}
	if err := m.errAt(later.Add(memory + time.Second)); err != nil {
		t.Errorf("a watch that was stopped is reported: %s", err)
	}
	if watch(http.StatusOK); m.errAt(later) != nil {
		t.Errorf("a watch that works again is reported: %s", m.errAt(later))
	}
}
