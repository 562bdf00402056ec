package watchhealth

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/metadata/metadatainformer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// api responds with a status, or not at all if that is 0. Its watches stay open.
type api struct{ status atomic.Int32 }

func (a *api) RoundTrip(r *http.Request) (*http.Response, error) {
	status := int(a.status.Load())
	if status == 0 {
		return nil, errors.New("no route to host")
	}
	body, content := io.Pipe()
	if status == http.StatusOK {
		context.AfterFunc(r.Context(), func() { _ = content.Close() })
	} else {
		_ = content.Close()
	}
	return &http.Response{StatusCode: status, Status: http.StatusText(status), Header: http.Header{"Content-Type": {"application/json"}}, Body: body, Request: r}, nil
}

func TestInformersThatKeepFailingAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		component, follower := New(ctx)
		shared, m := New(ctx)
		defer m.Share(component)()
		server := &api{}
		factory := metadatainformer.NewSharedInformerFactory(metadata.NewForConfigOrDie(&rest.Config{Host: "api.test", Transport: server, WrapTransport: Transport}), 0)
		informer := factory.ForResource(schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "grants"}).Informer()
		_ = informer.SetWatchErrorHandler(func(*cache.Reflector, error) {}) // the default one waits for the real clock
		kubewatch.Metadata(factory).StartWithContext(shared)
		defer factory.Shutdown()
		defer cancel()
		for _, step := range []struct {
			status int32
			want   string
		}{{0, ""}, {http.StatusForbidden, "watch /apis/example.com/v1/grants keeps failing: Forbidden"}, {http.StatusOK, ""}} {
			server.status.Store(step.status)
			poll.Pause(ctx, 3*time.Minute)
			for _, m := range []*Monitor{m, follower} {
				if err := m.Err(); (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
					t.Errorf("with the status %d: got %v, want %q", step.status, err, step.want)
				}
			}
		}
	})
}

func TestShortFailuresAndStoppedWatchesAreNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, m := New(t.Context())
		broken := errors.New("broken")
		if Record(ctx, "tokens", broken); m.Err() != nil {
			t.Errorf("one failure is reported: %s", m.Err())
		}
		poll.Pause(ctx, patience)
		m.record("tokens", false, nil) // a list that succeeds does not show that the watch does
		if Record(ctx, "tokens", broken); !errors.Is(m.Err(), broken) {
			t.Errorf("after repeated failures: %v", m.Err())
		}
		if poll.Pause(ctx, memory); m.Err() != nil {
			t.Errorf("a watch that was stopped is reported: %s", m.Err())
		}
	})
}
