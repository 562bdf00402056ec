package observe

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// imagesTimeout limits the wait for servers that do not respond.
const imagesTimeout = 4 * time.Second

// Images are the images of kelp image import.
type Images struct {
	List []imagestore.Status
	Err  string
}

func observeImages(ctx context.Context, cfg config.Config) Images {
	ctx, cancel := context.WithTimeout(ctx, imagesTimeout)
	defer cancel()
	list, err := imagestore.NewAdmin(cfg).List(ctx)
	if err != nil && atomicfile.Exists(cfg.Paths().ImageStore) { // most clusters have no images to check
		return Images{Err: err.Error()}
	}
	return Images{List: list}
}

func readImages(ctx context.Context, e Evidence, found *Evidence) {
	found.Images = observeImages(ctx, e.Config)
}
