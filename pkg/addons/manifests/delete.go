package manifests

import (
	"context"
	"fmt"
)

// Delete deletes Addons with all objects that no other Addon lists, and returns these objects. It
// does not delete manifests.
func Delete(ctx context.Context, kubeconfig string, names []string) (deleted []Ref, err error) {
	c, err := newClient(kubeconfig)
	if err != nil {
		return nil, err
	}
	defer c.cache.close()
	return deleteAddons(ctx, c, names)
}

func deleteAddons(ctx context.Context, c cluster, names []string) (deleted []Ref, err error) {
	addons, err := c.addons(ctx)
	if err != nil {
		return nil, err
	}
	r := &Reconciler{cluster: c}
	for _, name := range names {
		a, found := addons[name]
		if !found {
			return deleted, fmt.Errorf("addon %q does not exist", name)
		}
		pruned, err := r.deleteWithObjects(ctx, a, names)
		deleted = append(deleted, pruned...)
		if err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}
