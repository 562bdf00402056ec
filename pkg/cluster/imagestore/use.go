package imagestore

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/containerd/imported"
)

const (
	// useDocument is the name of the use record in the cluster state.
	useDocument = "image-use"
	// useInterval is well below the hour for which events tell of pods that are gone.
	useInterval = 20 * time.Minute
)

// use says since when nothing has used images. An image without an entry counts as used.
type use struct {
	UnusedSince map[string]time.Time `json:"unusedSince,omitempty"` // by name
}

// next returns the record for the references that the cluster has now.
func (u use) next(c Catalog, references []string, now time.Time) use {
	next := use{UnusedSince: map[string]time.Time{}}
	for _, image := range c.without(references) {
		since, known := u.UnusedSince[image.Name]
		if !known || since.Before(image.Imported) {
			since = now.UTC()
		}
		next.UnusedSince[image.Name] = since
	}
	return next
}

// without returns the images that none of the references means.
func (c Catalog) without(references []string) []imported.Image {
	rest := slices.Clone(c.Images)
	for _, ref := range slices.Compact(slices.Sorted(slices.Values(references))) {
		if _, found := c.Find(ref); !found {
			continue
		}
		rest = slices.DeleteFunc(rest, func(image imported.Image) bool { // a digest can mean several
			_, meant := Catalog{Images: []imported.Image{image}}.Find(ref)
			return meant
		})
	}
	return rest
}

// RecordUse keeps the record of unused images, until ctx is done. It runs on the leader.
func RecordUse(ctx context.Context, documents *state.Store, connect func() (kubernetes.Interface, error)) error {
	kube, err := connect()
	if err != nil {
		return err
	}
	return poll.Loop{Every: useInterval, Warning: "failed to record use of imported images"}.Run(ctx, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		before, after, err := observeUse(ctx, documents, kube)
		if err != nil || maps.EqualFunc(before.UnusedSince, after.UnusedSince, time.Time.Equal) {
			return err
		}
		return state.Put(ctx, documents, useDocument, after)
	})
}

// Unused returns the names of the images that nothing has used since a time, and that nothing refers to now.
func Unused(ctx context.Context, documents *state.Store, kube kubernetes.Interface, since time.Time) (names []string, err error) {
	_, current, err := observeUse(ctx, documents, kube)
	for name, unusedSince := range current.UnusedSince {
		if unusedSince.Before(since) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

func observeUse(ctx context.Context, documents *state.Store, kube kubernetes.Interface) (stored, current use, err error) {
	stored, err = state.Get[use](ctx, documents, useDocument)
	if err != nil {
		return stored, use{}, err
	}
	c, err := state.Get[Catalog](ctx, documents, document)
	if err != nil || len(c.Images) == 0 {
		return stored, use{}, err
	}
	references, err := listReferences(ctx, kube)
	if err != nil {
		return stored, use{}, err
	}
	return stored, stored.next(c, references, time.Now()), nil
}
