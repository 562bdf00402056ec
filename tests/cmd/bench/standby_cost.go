package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

func (c *standbyCluster) measureWithout(ctx context.Context) error {
	plain := pgtest.Postgres{Name: "plain", Prefers: c.orders.Prefers}
	if err := c.apply(ctx, plain.Manifest()); err != nil {
		return err
	}
	if err := c.pgbench(ctx, plain, &c.figures.OnDisk); err != nil {
		return err
	}
	if _, err := c.Servers[0].Kubectl(ctx, "delete", "statefulset,service", plain.Name); err != nil {
		return err
	}
	if err := c.pgbench(ctx, c.orders, &c.figures.OnBtrfs); err != nil {
		return err
	}
	return c.cost(ctx, &c.figures.Without)
}

func (c *standbyCluster) measureOneVolume(ctx context.Context) error {
	if _, err := c.Servers[0].Kubectl(ctx, "annotate", "pvc", c.orders.Claim, "kelp.io/standby=auto"); err != nil {
		return err
	}
	if _, err := c.awaitArmed(ctx, c.orders, time.Now()); err != nil {
		return err
	}
	if err := c.pgbench(ctx, c.orders, &c.figures.WithStandby); err != nil {
		return err
	}
	if _, err := c.awaitArmed(ctx, c.orders, time.Now()); err != nil {
		return err
	}
	return c.cost(ctx, &c.figures.OneVolume)
}

// appender is a pod that changes the volume of the claim with its name each second.
const appender = `
apiVersion: v1
kind: Pod
metadata: {name: %[1]s}
spec:
  containers:
  - {name: main, image: %[2]s, command: [sh, -c, "while sleep 1; do date >>/data/log; done"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: %[1]s}}]
`

func (c *standbyCluster) measureLarger(ctx context.Context) error {
	const grow = `cd "$PGDATA"; files=$(ls); for i in $(seq 9); do mkdir -p ballast/$i; tar -c $files | tar -xC ballast/$i; done`
	if _, err := c.orders.Exec(ctx, c.Servers[0], "sh", "-ec", grow); err != nil {
		return err
	}
	if _, err := c.awaitArmed(ctx, c.orders, time.Now()); err != nil {
		return err
	}
	if err := c.cost(ctx, &c.figures.TenTimes); err != nil {
		return err
	}
	var claims []string
	for i := range 9 {
		claims = append(claims, fmt.Sprint("log-", i))
		if err := c.apply(ctx, pgtest.Claim(claims[i], "kelp.io/standby: auto")+fmt.Sprintf(appender, claims[i], webImage)); err != nil {
			return err
		}
	}
	for _, claim := range claims {
		if _, err := c.awaitArmed(ctx, pgtest.Postgres{Claim: claim}, time.Time{}); err != nil {
			return err
		}
	}
	if _, err := c.Servers[0].Kubectl(ctx, "wait", "pods", "--all", "--for=condition=Ready", "--timeout=5m"); err != nil {
		return err
	}
	return c.cost(ctx, &c.figures.TenVolumes)
}

// pgbench measures the highest rate of transactions, for as long as two copies take.
func (c *standbyCluster) pgbench(ctx context.Context, p pgtest.Postgres, rate *float64) error {
	err := hosts.Until(ctx, stepLimit, func(ctx context.Context) error {
		_, err := p.Exec(ctx, c.Servers[0], "pgbench", "--initialize", "--quiet")
		return err
	})
	if err != nil {
		return err
	}
	out, err := p.Exec(ctx, c.Servers[0], "pgbench", "--client=4", "--builtin=simple-update", "--time=20")
	if err != nil {
		return err
	}
	_, result, _ := strings.Cut(out, "tps = ")
	_, err = fmt.Sscan(result, rate)
	return err
}

// cost measures the servers while the database has its load.
func (c *standbyCluster) cost(ctx context.Context, cost *CopyCost) error {
	return c.underLoad(ctx, c.Servers[0], func() error {
		before, err := c.used(ctx)
		if err != nil {
			return err
		}
		began := time.Now()
		if err := pause(ctx, c.window); err != nil {
			return err
		}
		after, err := c.used(ctx)
		seconds := time.Since(began).Seconds()
		*cost = CopyCost{Kelp: (after.Kelp - before.Kelp) / seconds, Children: (after.Children - before.Children) / seconds, Memory: after.Memory}
		fmt.Fprintf(os.Stderr, "%.0f rows a second: %+v\n", float64(len(c.writer.Rows().Since(began)))/seconds, *cost)
		return err
	})
}

// used returns the sum of all servers, with CPU times in hundredths of a second since their starts.
func (c *standbyCluster) used(ctx context.Context) (sum CopyCost, _ error) {
	const script = `cd /proc/$(systemctl show --value -p MainPID kelp); awk '{print $14 + $15, $16 + $17}' stat; awk '/^RssAnon/ {print $2 / 1024}' status`
	for _, h := range c.Servers {
		out, err := h.Shell(ctx, script)
		if err != nil {
			return sum, err
		}
		var one CopyCost
		if _, err := fmt.Sscan(out, &one.Kelp, &one.Children, &one.Memory); err != nil {
			return sum, err
		}
		sum.Kelp += one.Kelp
		sum.Children += one.Children
		sum.Memory += one.Memory
	}
	return sum, nil
}
