package filelimits

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// interval is that of the kubelet's rotation.
	interval = 10 * time.Second
	// After a file was too large, passes follow each other at busyInterval for busyFor.
	busyInterval = time.Second
	busyFor      = time.Minute
	// warnEvery keeps a pod from filling kelp's own log instead.
	warnEvery = 10 * time.Minute
)

// Run enforces the limits until ctx is done. It leaves the logs of containers alone until logs succeeds.
func Run(ctx context.Context, paths config.Paths, logs func() (Logs, error)) error {
	var settings Logs
	var exceeded, warned time.Time
	poll.Pause(ctx, interval) // the start needs the CPU
	loop := poll.Loop{Every: interval, Warning: "failed to limit files of pods"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		if settings.Dir == "" {
			settings, _ = logs() // the kubelet reports an invalid configuration
		}
		shortened, err := applyAll(ctx, append(runtimeRules(paths), settings.rules()...))
		if len(shortened) > 0 {
			exceeded = time.Now()
		}
		if len(shortened) > 0 && time.Since(warned) > warnEvery {
			warned = time.Now()
			log.G(ctx).WithField("path", shortened[0]).WithField("count", len(shortened)).Warn("shortened files of pods that exceeded their limits")
		}
		if time.Since(exceeded) < busyFor {
			return busyInterval, err
		}
		return interval, err
	})
}

func applyAll(ctx context.Context, rules []rule) (shortened []string, err error) {
	var failed []error
	for _, r := range rules {
		paths, err := disk.Ask(ctx, disk.Request{Dir: r.dir, Operation: "limit " + r.pattern + " in", Limit: disk.Patience}, r.apply)
		shortened = append(shortened, paths...)
		failed = append(failed, err)
	}
	return shortened, errors.Join(failed...)
}
