package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	subjectImages = "images"
	// imagesTimeout limits the wait for servers that do not respond.
	imagesTimeout = 4 * time.Second
)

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

// checkImages names each image that nodes cannot get, and the servers that lack copies of others.
func checkImages(e Evidence) []Finding {
	if e.Images.Err != "" {
		return []Finding{unknown(subjectImages, e.Images.Err)}
	}
	var list []Finding
	var lacking groups
	for _, image := range e.Images.List {
		if len(image.Servers) == 0 {
			list = append(list, lostImage(image))
			continue
		}
		for _, m := range image.Missing {
			if !m.Unreachable { // other checks report that
				cause := cmp.Or(m.Reason, "it is copying the image from another server")
				lacking.add(m.Server, warning(subjectImages, fmt.Sprintf("server %s lacks the imported image %s", m.Server, image.Name), cause, "kelp image list -o wide"))
			}
		}
	}
	list = append(list, lacking.findings()...)
	if len(list) == 0 && len(e.Images.List) > 0 {
		return []Finding{good(subjectImages, "all servers that respond have the imported images")}
	}
	return list
}

func lostImage(image imagestore.Status) Finding {
	var unreachable []string
	for _, m := range image.Missing {
		if m.Unreachable {
			unreachable = append(unreachable, m.Server)
		}
	}
	if len(unreachable) == len(image.Missing) {
		return unknown(subjectImages, fmt.Sprintf("imported image %s was not checked: no server responded in time", image.Name))
	}
	next := []string{"import its archive again: kelp image import FILE", deleting("or delete its name from the cluster", command("kelp", "image", "delete", image.Name))}
	if len(unreachable) > 0 {
		return problem(subjectImages, fmt.Sprintf("imported image %s is missing on all servers that respond", image.Name),
			"no response from "+strings.Join(unreachable, ", "), slices.Insert(next, 0, "start these servers")...)
	}
	return problem(subjectImages, fmt.Sprintf("imported image %s is missing on all servers", image.Name),
		"without a copy in the bucket, snapshots contain only the names of images, and servers delete damaged files", next...)
}
