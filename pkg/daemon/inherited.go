package daemon

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/process"
)

// prepareChildren sets what shims, containers and other programs inherit, until restore is called. It
// must follow the migration of the data directory, which tells a new one by its lack of content.
func prepareChildren(ctx context.Context, paths config.Paths) (restore func()) {
	restore, err := process.UseOwnTemp(paths)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to prepare directories for temporary files, using those of the host")
	}
	return restore
}
