package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Addresses of the lab's network that no host gets.
const floatingAPI, floatingSite = "10.88.0.2", "10.88.0.4"

// FloatingFigures are the longest times between two connections of a client to floating addresses,
// in seconds, while something happens to the holder.
type FloatingFigures struct {
	APIPowerLoss  float64 `json:"apiPowerLossSeconds"`
	APIRestart    float64 `json:"apiRestartSeconds"`
	SitePowerLoss float64 `json:"sitePowerLossSeconds"`
	SiteCable     float64 `json:"siteCableSeconds"`
	SiteRestart   float64 `json:"siteRestartSeconds"`
	SiteShutdown  float64 `json:"siteShutdownSeconds"`
	// TwoHolders is how long two machines have the address after a partition.
	TwoHolders float64 `json:"twoHoldersSeconds"`
}

func (f *FloatingFigures) table() string {
	return column("floating addresses", []figure{
		{"API, the holder loses power: gap, s", "%.2f", f.APIPowerLoss},
		{"API, kelp restarts: gap, s", "%.2f", f.APIRestart},
		{"site, the holder loses power: gap, s", "%.2f", f.SitePowerLoss},
		{"site, the holder loses its cable: gap, s", "%.2f", f.SiteCable},
		{"site, kelp restarts: gap, s", "%.2f", f.SiteRestart},
		{"site, the holder shuts down: gap, s", "%.2f", f.SiteShutdown},
		{"site, after a partition: two holders, s", "%.2f", f.TwoHolders},
	})
}

// step is something that happens to a host.
type step func(*hosts.Host, context.Context) error

// floatingCluster has three servers with floating addresses.
type floatingCluster struct {
	*hosts.Cluster
	lab *hosts.Lab
}

func (b *bench) measureFloating(ctx context.Context) (f *FloatingFigures, err error) {
	defer func() { err = b.stopHosts(ctx, err) }()
	c := floatingCluster{lab: b.lab}
	if c.Cluster, err = b.lab.BootCluster(ctx, hosts.Plan{
		Servers: 3, Kelp: b.kelp, Config: "api: {virtualAddress: " + floatingAPI + "}\nnetwork: {loadBalancerAddresses: [" + floatingSite + "]}",
	}); err != nil {
		return nil, err
	}
	if _, err := c.Servers[0].Kubectl(ctx, "-n", "kelp-gateway", "annotate", "service", "gateway", "kelp.io/own-address=gateway"); err != nil {
		return nil, err
	}
	f = &FloatingFigures{}
	unplug := func(h *hosts.Host, ctx context.Context) error { return b.lab.Disconnect(ctx, h) }
	plug := func(h *hosts.Host, ctx context.Context) error { return b.lab.Reconnect(ctx, h) }
	for _, m := range []struct {
		result        *float64
		address, port string
		fault, repair step
	}{
		{&f.APIRestart, floatingAPI, "6443", systemctl("restart"), systemctl("start")},
		{&f.APIPowerLoss, floatingAPI, "6443", (*hosts.Host).PowerCycle, systemctl("start")},
		{&f.SiteRestart, floatingSite, "443", systemctl("restart"), systemctl("start")},
		{&f.SiteCable, floatingSite, "443", unplug, plug},
		{&f.SiteShutdown, floatingSite, "443", (*hosts.Host).Reboot, systemctl("start")},
		{&f.SitePowerLoss, floatingSite, "443", (*hosts.Host).PowerCycle, systemctl("start")},
	} {
		holder, err := c.holder(ctx, m.address)
		if err != nil {
			return nil, err
		}
		gap, err := c.gap(ctx, m.address+":"+m.port, func() error { return m.fault(holder, ctx) })
		if err = errors.Join(err, m.repair(holder, ctx)); err != nil {
			return nil, err
		}
		*m.result = gap.Seconds()
	}
	twoHolders, err := c.partition(ctx)
	f.TwoHolders = twoHolders.Seconds()
	return f, err
}

func systemctl(verb string) step {
	return func(h *hosts.Host, ctx context.Context) error {
		_, err := h.Run(ctx, "systemctl", verb, "kelp")
		return err
	}
}

// awaitHolders waits until this many servers have an address, and returns them.
func (c floatingCluster) awaitHolders(ctx context.Context, address string, want int) (holders []*hosts.Host, err error) {
	err = hosts.Until(ctx, stepLimit, func(ctx context.Context) error {
		holders = nil
		for _, h := range c.Servers {
			if out, err := h.Run(ctx, "ip", "-o", "address", "show", "to", address); err != nil {
				return err
			} else if out != "" {
				holders = append(holders, h)
			}
		}
		if len(holders) != want {
			return fmt.Errorf("%d servers have %s, want %d", len(holders), address, want)
		}
		return nil
	})
	return holders, err
}

// holder returns the server that has an address, when all are candidates with a ready gateway pod.
func (c floatingCluster) holder(ctx context.Context, address string) (*hosts.Host, error) {
	for _, h := range c.Servers {
		if err := hosts.Until(ctx, stepLimit, func(ctx context.Context) error {
			_, err := h.Shell(ctx, "kelp status && curl -s --max-time 2 http://"+floatingSite+
				` && tr -d ' \n' </run/kelp/floating.json | grep -q '"candidates":.*"node":"`+h.Name+`","macs".*"proxied":true'`)
			return err
		}); err != nil {
			return nil, fmt.Errorf("wait until %s is a candidate: %w", h.Name, err)
		}
	}
	if err := pause(ctx, 5*time.Second); err != nil { // until all have received the same candidates
		return nil, err
	}
	holders, err := c.awaitHolders(ctx, address, 1)
	if err != nil {
		return nil, err
	}
	return holders[0], nil
}

// gap connects to an address every 20 ms, from before a fault until some time after it. It returns the
// longest time between two connections.
func (c floatingCluster) gap(ctx context.Context, address string, fault func() error) (longest time.Duration, err error) {
	var (
		mu      sync.Mutex
		clients sync.WaitGroup
		last    = time.Now()
	)
	connecting, stop := context.WithCancel(ctx)
	clients.Go(func() {
		for pause(connecting, 20*time.Millisecond) == nil {
			clients.Go(func() {
				limited, cancel := context.WithTimeout(connecting, 500*time.Millisecond) // before TCP repeats the packet
				defer cancel()
				if conn, err := c.lab.Dial(limited, "tcp", address); err == nil {
					mu.Lock()
					longest, last = max(longest, time.Since(last)), time.Now()
					mu.Unlock()
					_ = conn.Close() // nothing was sent
				}
			})
		}
	})
	err = errors.Join(pause(ctx, time.Second), fault(), pause(ctx, 10*time.Second))
	stop()
	clients.Wait()
	if time.Since(last) > time.Second {
		err = errors.Join(err, fmt.Errorf("no connection to %s for %s", address, time.Since(last)))
	}
	return longest, err
}

// partition returns how long the site has two holders after the end of a partition.
func (c floatingCluster) partition(ctx context.Context) (time.Duration, error) {
	holder, err := c.holder(ctx, floatingSite)
	if err != nil {
		return 0, err
	}
	if err := c.lab.Partition(ctx, holder); err != nil {
		return 0, err
	}
	if _, err := c.awaitHolders(ctx, floatingSite, 2); err != nil {
		return 0, err
	}
	if err := c.lab.Heal(ctx, holder); err != nil {
		return 0, err
	}
	healed := time.Now()
	_, err = c.awaitHolders(ctx, floatingSite, 1)
	return time.Since(healed), err
}
