//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// awaitHTTPStatus waits until a URL has this status, and returns the response.
func awaitHTTPStatus(t *testing.T, v *scenario.Visitor, url string, status int) *http.Response {
	t.Helper()
	var response *http.Response
	hosts.Eventually(t, scenario.PodUp, fmt.Sprintf("%s has the status %d", url, status), func(ctx context.Context) (err error) {
		response, err = v.Fetch(ctx, url)
		if err == nil && response.StatusCode != status {
			err = errors.New(response.Status)
		}
		return err
	})
	return response
}
