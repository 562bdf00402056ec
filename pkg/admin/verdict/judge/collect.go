package judge

import (
	"context"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/config"
)

// Collect gathers the evidence for All and Survey.
func Collect(ctx context.Context, cfg config.Config, scope evidence.Scope) evidence.Evidence {
	return evidence.CollectSummary(ctx, cfg, scope)
}
