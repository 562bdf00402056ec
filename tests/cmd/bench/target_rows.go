package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

func onNewServer(read func(*subject, context.Context) ([]reading, error)) func(*bench, context.Context) ([]reading, error) {
	return func(b *bench, ctx context.Context) (list []reading, err error) {
		err = b.on(ctx, hosts.Spec{Name: "target"}, kelp{datastore: "sqlite"}, func(m *subject) (err error) {
			list, err = read(m, ctx)
			return err
		})
		return list, err
	}
}

// startAll returns when all components are ready.
func (m *subject) startAll(ctx context.Context) error {
	if err := m.start(ctx, &Figures{}, 0); err != nil {
		return err
	}
	_, err := m.host.Run(ctx, hosts.KelpPath, "status", "--wait")
	return err
}

func (m *subject) readStart(ctx context.Context) ([]reading, error) {
	var f Figures
	err := m.start(ctx, &f, 0)
	return []reading{
		{"first start to first pod, s", f.FirstPod}, {"first start to node Ready, s", f.NodeReady}, {"first start to CoreDNS, s", f.PackagedReady},
	}, err
}

func (m *subject) readReboot(ctx context.Context) ([]reading, error) {
	if err := m.startAll(ctx); err != nil {
		return nil, err
	}
	responds, err := m.serveSite(ctx, rebootPods)
	if err := errors.Join(err, m.systemctl(ctx, "enable", "--quiet", m.unit())); err != nil {
		return nil, err
	}
	if err := errors.Join(hosts.Until(ctx, stepLimit, m.allPodsRun), pause(ctx, m.settle/12)); err != nil {
		return nil, fmt.Errorf("wait for the pods: %w", err)
	}
	down, up, err := m.reboot(ctx, responds)
	if err != nil {
		return nil, err
	}
	rest, err := since(ctx, time.Now(), "all pods run", m.allPodsRun)
	return []reading{{"boot to site, 20 pods, s", up}, {"boot until all 20 run, s", up + rest}, {"shutdown, 20 pods, s", down}}, err
}

func (m *subject) readPods(ctx context.Context) ([]reading, error) {
	var f Figures
	if err := m.start(ctx, &f, m.settle/2); err != nil {
		return nil, err
	}
	err := m.startPods(ctx, &f)
	return []reading{{"start of 40 pods, CPU time, s", f.FortyPodsCPU}}, err
}

func (m *subject) readIdle(ctx context.Context) ([]reading, error) {
	if err := m.start(ctx, &Figures{}, m.settle); err != nil {
		return nil, err
	}
	u, err := m.watchIdle(ctx)
	return []reading{{"idle CPU, % of a core", u.Daemons.CPU}, {"idle anonymous memory, MB", u.Daemons.Anonymous}}, err
}

func (m *subject) readGateway(ctx context.Context) (list []reading, _ error) {
	if err := m.startAll(ctx); err != nil {
		return nil, err
	}
	if _, err := m.createSite(ctx); err != nil {
		return nil, err
	}
	if _, err := m.createIngress(ctx); err != nil {
		return nil, err
	}
	// wrk takes the name for TLS from the URL.
	if _, err := m.host.Shell(ctx, "echo "+m.host.Address+" "+siteHost+" >>/etc/hosts; head -c 100000 /dev/urandom >/run"+largePath); err != nil {
		return nil, err
	}
	for _, c := range []struct{ name, url string }{
		{"HTTP with 6 bytes", "http://" + siteHost}, {"HTTP with 100 kB", "http://" + siteHost + largePath},
		{"HTTPS with 6 bytes", "https://" + siteHost}, {"HTTPS with 100 kB", "https://" + siteHost + largePath},
	} {
		cost, err := m.costOfRequest(ctx, c.url)
		if err != nil {
			return nil, err
		}
		list = append(list, reading{"gateway, " + c.name + ": CPU for each request, µs", cost})
	}
	return list, nil
}

// costOfRequest returns the gateway's CPU time, in microseconds.
func (m *subject) costOfRequest(ctx context.Context, url string) (float64, error) {
	const script = `ticks() { awk '{print $14 + $15}' /proc/$(pidof kelp-gateway)/stat; }
		test "$(curl -ks -o /dev/null -w '%%{http_code}' %[1]s)" = 200
		before=$(ticks); wrk --threads=1 --connections=32 --duration=4s %[1]s; echo "ticks: $(($(ticks) - before))"`
	out, err := m.host.Shell(ctx, fmt.Sprintf(script, url))
	if err != nil {
		return 0, err
	}
	if strings.Contains(out, "Non-2xx") || strings.Contains(out, "Socket errors") {
		return 0, fmt.Errorf("requests for %s failed:\n%s", url, out)
	}
	const microsecondsPerTick = 10_000
	return wrk(out).number(`ticks: (\d+)()`) * microsecondsPerTick / wrk(out).number(`(\d+)() requests in`), nil
}

// readStandby compares three servers with ten changing volumes before and after these get their copies.
func (b *bench) readStandby(ctx context.Context) (_ []reading, err error) {
	defer func() { err = b.stopHosts(ctx, err) }()
	c := &standbyCluster{window: b.idle / 6} // has one copy of each volume
	c.Cluster, err = b.lab.BootCluster(ctx, hosts.Plan{Servers: 3, Kelp: b.kelp, Images: b.archive, Restart: true})
	if err != nil {
		return nil, err
	}
	claims, err := c.deployAppenders(ctx)
	if err != nil {
		return nil, err
	}
	if err := pause(ctx, b.settle/2); err != nil {
		return nil, err
	}
	without, err := c.cpuOfKelp(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := c.Servers[0].Kubectl(ctx, "annotate", "pvc", "--all", "kelp.io/standby=auto"); err != nil {
		return nil, err
	}
	for _, claim := range claims {
		if _, err := c.awaitArmed(ctx, pgtest.Postgres{Claim: claim}, time.Time{}); err != nil {
			return nil, err
		}
	}
	with, err := c.cpuOfKelp(ctx)
	return []reading{{"kelp's CPU for ten standby copies that change, % of a core", with - without}}, err
}

func (c *standbyCluster) deployAppenders(ctx context.Context) (claims []string, _ error) {
	for _, h := range c.Servers {
		if err := h.MountBtrfs(ctx); err != nil {
			return nil, err
		}
	}
	var manifests string
	for i := range 10 {
		claims = append(claims, "log-"+strconv.Itoa(i))
		manifests += pgtest.Claim(claims[i], "") + fmt.Sprintf(appender, claims[i], webImage) + "---"
	}
	if err := c.apply(ctx, manifests); err != nil {
		return nil, err
	}
	_, err := c.Servers[0].Kubectl(ctx, "wait", "pods", "--all", "--for=condition=Ready", "--timeout=5m")
	return claims, err
}

// cpuOfKelp returns the sum of the servers in percent of a core. It is the median of several windows,
// because servers have bursts of other work in their first minutes.
func (c *standbyCluster) cpuOfKelp(ctx context.Context) (float64, error) {
	var samples []float64
	for range 5 {
		began := time.Now()
		before, err := c.used(ctx)
		if err != nil {
			return 0, err
		}
		if err := pause(ctx, time.Until(began.Add(c.window))); err != nil {
			return 0, err
		}
		after, err := c.used(ctx)
		if err != nil {
			return 0, err
		}
		samples = append(samples, (after.Kelp-before.Kelp)/c.window.Seconds())
	}
	fmt.Fprintf(os.Stderr, "CPU of three servers: %.1f\n", samples)
	return medianOf(samples), nil
}
