package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

// standbyCluster is three servers with btrfs in files, and a database on one that is not the leader.
type standbyCluster struct {
	outageCluster
	orders  pgtest.Postgres
	address string
	writer  pgtest.Writer
	window  time.Duration // of each measurement of CPU time
	figures *StandbyFigures
}

// measureStandby measures the cost of copies, two failovers and a move. With an error, it returns the figures so far.
func (b *bench) measureStandby(ctx context.Context) (f *StandbyFigures, err error) {
	defer func() { err = b.stopHosts(ctx, err) }()
	c := &standbyCluster{window: b.idle, figures: &StandbyFigures{}}
	c.lab = b.lab
	c.Cluster, err = b.lab.BootCluster(ctx, hosts.Plan{Servers: 3, Kelp: b.kelp, Images: b.archive, Restart: true})
	if err != nil {
		return c.figures, err
	}
	for _, next := range []func(context.Context) error{c.deploy, c.measureWithout, c.measureOneVolume, c.measureTakeovers, c.measureLarger, c.fillDatabase, c.measureMove} {
		if err := next(ctx); err != nil {
			return c.figures, err
		}
	}
	return c.figures, nil
}

func (c *standbyCluster) apply(ctx context.Context, manifests string) error {
	_, err := c.Servers[0].RunInput(ctx, manifests, hosts.KelpPath, "kubectl", "apply", "-f", "-")
	return err
}

func (c *standbyCluster) deploy(ctx context.Context) error {
	for _, h := range c.Servers {
		if err := h.MountBtrfs(ctx); err != nil {
			return err
		}
	}
	if err := importPostgres(ctx, c.Servers[0]); err != nil {
		return err
	}
	follower, err := c.follower(ctx)
	if err != nil {
		return err
	}
	c.orders = pgtest.Postgres{Name: "orders", Claim: "orders", Prefers: follower.Name}
	if err := c.apply(ctx, pgtest.Claim(c.orders.Claim, "")+c.orders.Manifest()); err != nil {
		return err
	}
	return hosts.Until(ctx, stepLimit, func(ctx context.Context) (err error) {
		c.address, err = c.orders.Prepare(ctx, c.Servers[0])
		return err
	})
}

// importPostgres builds the stand-in for PostgreSQL, and imports it on a server.
func importPostgres(ctx context.Context, server *hosts.Host) error {
	dir, err := exec.CommandContext(ctx, "scripts/stand-ins").Output()
	if err != nil {
		return fmt.Errorf("build the stand-ins: %w", err)
	}
	archive, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), "postgres.tar"))
	if err != nil {
		return err
	}
	_, err = server.RunInput(ctx, string(archive), hosts.KelpPath, "image", "import", "--name", pgtest.Image, "-")
	return err
}

// underLoad calls a function while a client on a server writes 50 rows a second, without a timeout.
func (c *standbyCluster) underLoad(ctx context.Context, from *hosts.Host, do func() error) error {
	defer c.writer.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	began := time.Now()
	if err := c.writer.Add(ctx, pgtest.Client{From: from, Address: c.address, Connections: 5, Interval: 100 * time.Millisecond}); err != nil {
		return err
	}
	err := hosts.Until(ctx, stepLimit, func(context.Context) error {
		if len(c.writer.Rows().Since(began)) == 0 {
			return errors.New("the database acknowledges no row")
		}
		return nil
	})
	if err != nil {
		return err
	}
	return do()
}

func (c *standbyCluster) awaitArmed(ctx context.Context, p pgtest.Postgres, since time.Time) (v pgtest.Volume, err error) {
	err = hosts.Until(ctx, stepLimit, func(ctx context.Context) (err error) {
		v, err = p.CheckArmed(ctx, c.Servers[0], since)
		return err
	})
	return v, err
}

func (c *standbyCluster) measureTakeovers(ctx context.Context) error {
	if err := c.takeOver(ctx, &c.figures.Follower); err != nil {
		return err
	}
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if _, err := leader.Run(ctx, hosts.KelpPath, "volume", "move", c.orders.Claim, leader.Name); err != nil {
		return err
	}
	return c.takeOver(ctx, &c.figures.Leader)
}

// takeOver disconnects the machine of the database shortly before a copy is due, which loses most.
func (c *standbyCluster) takeOver(ctx context.Context, figure *Takeover) error {
	v, err := c.awaitArmed(ctx, c.orders, time.Now())
	if err != nil {
		return err
	}
	victim := c.Servers[slices.IndexFunc(c.Servers, func(h *hosts.Host) bool { return h.Name == v.Node })]
	client := c.except(victim)[0]
	err = c.underLoad(ctx, client, func() error {
		began := time.Now()
		copied, err := c.awaitArmed(ctx, c.orders, began)
		if err != nil {
			return err
		}
		if err := pause(ctx, time.Until(copied.Standby.Current.Add(9500*time.Millisecond))); err != nil {
			return err
		}
		died := time.Now()
		if err := c.lab.Disconnect(ctx, victim); err != nil {
			return err
		}
		return hosts.Until(ctx, stepLimit, func(ctx context.Context) error {
			first, err := c.writer.FirstOn(v.Standby.Node, died)
			if err != nil {
				return err
			}
			acknowledged := c.writer.Rows().Since(began)
			ids, err := c.orders.IDs(ctx, client)
			*figure = Takeover{Outage: first.Written.Sub(died).Seconds()}
			if lost := acknowledged.Without(ids); len(lost) > 0 {
				figure.Lost = died.Sub(lost[0].Written).Seconds()
			}
			return err
		})
	})
	if err := errors.Join(err, c.lab.Reconnect(ctx, victim)); err != nil {
		return err
	}
	return hosts.Until(ctx, stepLimit, c.checkSettled)
}
