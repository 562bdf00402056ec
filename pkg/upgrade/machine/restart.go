package machine

import (
	"context"
	"net/http"

	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// RestartPath is the pattern of the restart request on the status socket, for a kelp that is not a
// systemd service.
const RestartPath = "POST /upgrade/restart"

// RestartHandler serves restart requests. The function restart must return at once.
func RestartHandler(restart func()) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		restart()
	})
}

// RequestRestart returns a function that sends a restart request to the socket.
func RequestRestart(socket string) func(context.Context) error {
	return func(ctx context.Context) error {
		return localapi.Call(ctx, socket, http.MethodPost, "/upgrade/restart", requestTimeout, nil, nil)
	}
}
