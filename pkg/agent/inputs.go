package agent

import (
	"context"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node"
)

// InputChecks returns the checks of all inputs of an agent. The configuration must contain the cluster's
// settings.
func InputChecks(ctx context.Context, cfg config.Config) []inputs.Check {
	readToken := func() error {
		_, _, err := token.FromConfig(cfg)
		return err
	}
	return append(node.InputChecks(ctx, cfg), inputs.Check{Input: "tokenFile", Code: health.StartInputInvalid, Run: readToken})
}
