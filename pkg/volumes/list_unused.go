package volumes

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// UnusedCopies returns the copies on nodes that can have writes which the volumes of their claims lack.
func (c *Cluster) UnusedCopies(ctx context.Context) ([]copies.Copy, error) {
	found, err := c.FindCopies(ctx, Search{})
	return found.unused(func(string) bool { return true }), err
}

// unused is UnusedCopies for the wanted claims.
func (f Found) unused(wanted func(claim string) bool) (list []copies.Copy) {
	for _, v := range f.volumes() {
		choice, err := copies.Choose(f.Of(v.Name()), copies.Rule{Of: v.Identity(), Into: v.PV.Name})
		if err != nil || !wanted(v.Name()) || choice.Taken.State != copies.InUse {
			continue
		}
		for _, c := range choice.PassedOver {
			if c.Kind != copies.Backup && c.State != copies.Unreachable {
				list = append(list, c)
			}
		}
	}
	return list
}
