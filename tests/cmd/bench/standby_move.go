package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// growStorage makes room for the database, its log and the blocks that snapshots keep.
const growStorage = `truncate -s 10G /var/lib/kelp-storage.img
losetup --set-capacity "$(findmnt -no SOURCE /var/lib/kelp/storage)"
btrfs filesystem resize max /var/lib/kelp/storage`

// fillDatabase removes what measureLarger has added, and gives the database 2 GB of tables.
func (c *standbyCluster) fillDatabase(ctx context.Context) error {
	for _, h := range c.Servers {
		if _, err := h.Shell(ctx, growStorage); err != nil {
			return err
		}
	}
	if _, err := c.Servers[0].Kubectl(ctx, "delete", "pods", "--selector=!app", "--grace-period=1"); err != nil {
		return err
	}
	const fill = `rm -rf "$PGDATA/ballast"; pgbench --initialize --quiet --scale=135; psql -c checkpoint`
	_, err := c.orders.Exec(ctx, c.Servers[0], "sh", "-ec", fill)
	return err
}

// measureMove moves the database to its standby. The outage lasts from its last row on the old node to its first
// on the new one.
func (c *standbyCluster) measureMove(ctx context.Context) error {
	v, err := c.awaitArmed(ctx, c.orders, time.Now())
	if err != nil {
		return err
	}
	client := c.Servers[0]
	began := time.Now()
	err = c.underLoad(ctx, client, func() error {
		if _, err := client.Run(ctx, hosts.KelpPath, "volume", "move", c.orders.Claim, v.Standby.Node); err != nil {
			return err
		}
		return hosts.Until(ctx, stepLimit, func(context.Context) error {
			first, err := c.writer.FirstOn(v.Standby.Node, began)
			if err != nil {
				return err
			}
			rows := c.writer.Rows()
			last := rows[slices.Index(rows, first)-1] // underLoad has waited for one
			c.figures.Move = first.Written.Sub(last.Written).Seconds()
			return nil
		})
	})
	if err != nil {
		return err
	}
	ids, err := c.orders.IDs(ctx, client)
	if err != nil {
		return err
	}
	if lost := c.writer.Rows().Since(began).Without(ids); len(lost) > 0 {
		return fmt.Errorf("the move has lost %d rows, such as %+v", len(lost), lost[0])
	}
	return nil
}
