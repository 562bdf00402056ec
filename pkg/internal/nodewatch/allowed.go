package nodewatch

import (
	"context"
	"fmt"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/healthcheck"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// allowedBackoff gives the pauses between the attempts of UntilAllowed.
var allowedBackoff = poll.Backoff{Min: 25 * time.Millisecond, Max: 250 * time.Millisecond}

// UntilAllowed waits until the user of a kubeconfig may read a path of the API. At the first start
// the API server creates the roles of components while these start. Upstream's caches would log
// errors and back off.
func UntilAllowed(ctx context.Context, kubeconfig, path string) error {
	conf, err := kubeclient.Config(kubeconfig)
	if err != nil {
		return err
	}
	client, err := rest.HTTPClientFor(conf)
	if err != nil {
		return fmt.Errorf("create client from %s: %w", kubeconfig, err)
	}
	defer client.CloseIdleConnections()
	last := ctx.Err()
	err = poll.Retry(ctx, "", allowedBackoff, func(ctx context.Context) error {
		last = healthcheck.Get(ctx, client, conf.Host+path)
		return last
	})
	if err != nil {
		return fmt.Errorf("wait for permission to read %s: %w; last error: %w", path, err, last)
	}
	return nil
}
