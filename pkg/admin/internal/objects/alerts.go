package objects

import (
	"context"

	"github.com/kelp-project/kelp/pkg/apis"
)

// ListForAlerts reads nodes, upgrades, routes and certificates. These are also the keys of its errors.
func (c Client) ListForAlerts(ctx context.Context) Cluster {
	var all Cluster
	r := &requests{errs: map[string]string{}}
	r.addUntimed("nodes", func() (err error) { all.Nodes, err = c.Nodes(ctx); return err })
	r.addUntimed("upgrades", func() (err error) { all.Upgrades, err = own[apis.Upgrade](ctx, c, apis.Upgrades); return err })
	r.addUntimed("routes", func() error { return c.readRoutes(ctx, &all) })
	r.addUntimed("certificates", func() (err error) { all.Certificates, err = c.certificates(ctx); return err })
	r.running.Wait()
	all.Errs = r.errs
	return all
}
