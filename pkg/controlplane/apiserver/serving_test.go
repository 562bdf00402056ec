package apiserver

import (
	"context"
	"errors"
	"net/http"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/server/filters"
)

func TestHealthCheckThatEndsDuringResponseIsAnError(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	slow := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		cancel()
		<-t.Context().Done()
	})
	s := loopback{handler: filters.WithTimeout(slow, func(r *http.Request) (*http.Request, bool, func(), *apierrors.StatusError) {
		return r, false, func() {}, apierrors.NewTimeoutError("too slow", 0)
	})}
	if err := s.get(ctx, "/readyz"); !errors.Is(err, context.Canceled) {
		t.Errorf("the error is %v", err)
	}
}
