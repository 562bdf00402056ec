package observe

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// imagesTimeout limits the wait for servers that do not respond.
const imagesTimeout = 4 * time.Second

// Images are the images of kelp image import.
type Images struct {
	List []imagestore.Status
	Err  string
}

func readImages(ctx context.Context, e Evidence, found *Evidence) {
	ctx, cancel := context.WithTimeout(ctx, imagesTimeout)
	defer cancel()
	var err error
	found.Images.List, err = imagestore.NewAdmin(e.Config).List(ctx)
	if err != nil && atomicfile.Exists(e.Config.Paths().ImageStore) { // most clusters have no images to check
		found.Images = Images{Err: err.Error()}
	}
}
