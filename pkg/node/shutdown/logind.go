package shutdown

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/containerd/log"
	kubeletconfig "k8s.io/kubernetes/pkg/kubelet/apis/config"
	"k8s.io/kubernetes/pkg/kubelet/nodeshutdown/systemd"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// defaultPeriod includes defaultCriticalPeriod. Other pods get as long as a service of systemd.
	defaultPeriod, defaultCriticalPeriod = 105 * time.Second, 15 * time.Second
	// logindFile sorts after the file of unattended-upgrades, which overrides that of the kubelet.
	logindFile = "/run/systemd/logind.conf.d/zz-kelp.conf"
	// reloadTimeout is how long logind gets to read that file.
	reloadTimeout = 3 * time.Second
)

// Configure makes logind wait long enough for the node. With useDefaults, it also sets the kubelet's
// periods, unless the host has no logind.
func Configure(ctx context.Context, c *kubeletconfig.KubeletConfiguration, useDefaults bool) {
	period := periodOf(c)
	if useDefaults {
		period = defaultPeriod
	}
	if period == 0 {
		return
	}
	bus, err := systemd.NewDBusCon()
	var limit time.Duration
	if err == nil {
		defer bus.Close()
		limit, err = bus.CurrentInhibitDelay()
	}
	missedLogind.Store(err != nil)
	if err != nil {
		log.G(ctx).WithField("reason", err.Error()).Info("systemd-logind is not available, a shutdown does not wait for pods")
		return
	}
	if needed := period + leaveTimeout; limit < needed {
		if err := raiseLimit(ctx, bus, needed); err != nil {
			log.G(ctx).WithError(err).Warn("failed to raise InhibitDelayMaxSec of systemd-logind, pods have less time at a shutdown")
		} else {
			limit = needed
		}
	}
	if useDefaults {
		c.ShutdownGracePeriod.Duration, c.ShutdownGracePeriodCriticalPods.Duration = defaultsWithin(limit)
	}
}

// periodOf returns how long the kubelet may take to stop all pods.
func periodOf(c *kubeletconfig.KubeletConfiguration) time.Duration {
	sum := c.ShutdownGracePeriod.Duration // upstream rejects both settings together
	for _, p := range c.ShutdownGracePeriodByPodPriority {
		sum += time.Duration(p.ShutdownGracePeriodSeconds) * time.Second
	}
	return sum
}

// defaultsWithin shortens the default periods to a limit of logind. With longer ones, the kubelet
// would not delay a shutdown at all.
func defaultsWithin(limit time.Duration) (period, critical time.Duration) {
	period = min(defaultPeriod, limit-min(leaveTimeout, limit/5)).Truncate(time.Second)
	return period, min(defaultCriticalPeriod, period/4).Truncate(time.Second)
}

func raiseLimit(ctx context.Context, bus *systemd.DBusCon, needed time.Duration) error {
	if err := os.MkdirAll(filepath.Dir(logindFile), 0o755); err != nil {
		return err
	}
	text := fmt.Appendf(nil, "# Written by kelp: a shutdown waits for pods.\n[Login]\nInhibitDelayMaxSec=%g\n", needed.Seconds())
	if err := atomicfile.Write(logindFile, text, 0o644); err != nil {
		return err
	}
	if err := bus.ReloadLogindConf(); err != nil {
		return err
	}
	return poll.Until(ctx, reloadTimeout, func(context.Context) error {
		limit, err := bus.CurrentInhibitDelay()
		if err == nil && limit < needed {
			return fmt.Errorf("it is %s, although %s sets %s", limit, logindFile, needed)
		}
		return err
	})
}
