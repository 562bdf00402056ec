package objects

import (
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The kinds of objects that have keys.
const (
	ConfigMap = "ConfigMap"
	Secret    = "Secret"
)

const parallelReads = 8

// Keys says whether a ConfigMap or a Secret exists, and which keys it has. It never contains values.
type Keys struct {
	Exists bool
	Names  []string
}

// ReadKeys returns the keys of some ConfigMaps and Secrets. It omits the objects that it could not read.
func (c Client) ReadKeys(ctx context.Context, names []Name) map[Name]Keys {
	found := map[Name]Keys{}
	var adding sync.Mutex
	var reading errgroup.Group
	reading.SetLimit(parallelReads)
	for _, name := range names {
		reading.Go(func() error {
			keys, err := c.keysOf(ctx, name)
			if err != nil && !apierrors.IsNotFound(err) {
				return nil
			}
			adding.Lock()
			defer adding.Unlock()
			found[name] = Keys{Exists: err == nil, Names: keys}
			return nil
		})
	}
	_ = reading.Wait() // none fails
	return found
}

func (c Client) keysOf(ctx context.Context, name Name) ([]string, error) {
	if name.Kind == Secret {
		s, err := c.Kube.CoreV1().Secrets(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		return slices.Collect(maps.Keys(s.Data)), nil
	}
	m, err := c.Kube.CoreV1().ConfigMaps(name.Namespace).Get(ctx, name.Name, metav1.GetOptions{})
	if err != nil {
		return nil, err
	}
	return slices.AppendSeq(slices.Collect(maps.Keys(m.Data)), maps.Keys(m.BinaryData)), nil
}
