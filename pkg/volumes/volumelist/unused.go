package volumelist

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// UnusedCopies returns the copies on nodes that can have writes which the volumes of their claims lack.
func (c Lister) UnusedCopies(ctx context.Context) ([]copies.Copy, error) {
	found, err := c.FindCopies(ctx, volumes.Search{})
	return Unused(found, func(string) bool { return true }), err
}

// Unused is UnusedCopies for the wanted claims.
func Unused(f volumes.Found, wanted func(claim string) bool) (list []copies.Copy) {
	for _, v := range f.Volumes() {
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
