package fallback

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// followInterval is the time between two searches for changed inputs. It is also the delay of the
	// first check, which leaves the CPU to the start.
	followInterval = 15 * time.Second
	// recheckInterval is how often a mistake is checked again. Its cause may be outside the inputs, such
	// as a runtime that is not installed.
	recheckInterval = 45 * time.Second
	// writeTime is how long inputs must stay the same before kelp restarts for them. A file that is being
	// written can pass the check.
	writeTime = 2 * time.Second
)

// follow reports the components on the fallback and the mistakes in the inputs of the next start, until ctx
// ends.
func (k *Keeper) follow(ctx context.Context) {
	health.Report(ctx, health.StartFallback, k.fallbackProblems())
	started, _ := k.process.Settings.Accepted()
	atStart := inputs.Revision(started)
	poll.Pause(ctx, followInterval)
	var mistakes []inputs.Mistake
	var checked [2]string
	var checkedAt time.Time
	_ = poll.Loop{Every: followInterval, Changed: k.changed}.Run(ctx, func(ctx context.Context) error { // it does not fail
		health.Report(ctx, health.StartFallback, k.fallbackProblems())
		next, origins, rejected := k.process.Settings.Next()
		accepted, _ := k.process.Settings.Accepted()
		revision := [2]string{inputs.Revision(next), inputs.Revision(accepted)}
		isDue := len(mistakes) > 0 && time.Since(checkedAt) >= recheckInterval
		if revision != checked || isDue {
			checks := k.checks(ctx, next)
			if revision[0] == atStart {
				checks = slices.DeleteFunc(checks, k.hasPassedAtStart)
			}
			mistakes, checked, checkedAt = inputs.Mistakes(checks), revision, time.Now()
			k.leaveFallback(ctx)
		}
		var problems []error
		if rejected != nil {
			problems = append(problems, health.Problem{Code: health.StartInputInvalid, Object: config.EnvironmentFile, Cause: summary(rejected)})
		}
		for _, m := range mistakes {
			problems = append(problems, k.problemOf(m, next, origins))
		}
		health.Report(ctx, health.StartInputInvalid, errors.Join(problems...))
		return nil
	})
}

// checks returns the checks whose mistakes no other component reports.
func (k *Keeper) checks(ctx context.Context, cfg config.Config) []inputs.Check {
	return slices.DeleteFunc(k.opts.Checks(ctx, cfg), func(c inputs.Check) bool { return c.Followed })
}

// hasPassedAtStart reports whether this process would not run if a check had failed at its start. A server
// also runs with invalid drop-ins of its node.
func (k *Keeper) hasPassedAtStart(c inputs.Check) bool {
	p := k.part(c.Input)
	isTolerated := c.Input == names.Kubelet || c.Input == names.Containerd || p != nil && p.fallback != nil
	return c.Code == health.StartInputInvalid && !isTolerated
}

// leaveFallback restarts kelp if a component on the fallback may now start with the user's inputs.
func (k *Keeper) leaveFallback(ctx context.Context) {
	cfg, origins := k.process.Settings.Accepted()
	for _, p := range k.parts {
		if p.fallback == nil || !p.fallback.byCheck && !p.hasChanged(cfg, origins) {
			continue
		}
		revision := inputs.Revision(cfg)
		if k.blocksRestart(p, inputs.Mistakes(k.checks(ctx, cfg))) {
			continue
		}
		poll.Pause(ctx, writeTime)
		if now, _ := k.process.Settings.Accepted(); inputs.Revision(now) != revision || ctx.Err() != nil {
			return // the next pass checks the new files
		}
		log.G(ctx).WithField("name", p.Name).Warn("inputs of a component on the fallback have changed, restarting to apply them")
		k.process.Restart()
		return
	}
}

// hasChanged reports whether the inputs of a component on the fallback differ from those that have failed.
func (p *part) hasChanged(cfg config.Config, origins config.Origins) bool {
	current, err := p.Read(cfg)
	return err == nil && len(p.Differences(p.fallback.rejected, current, cfg, origins)) > 0
}

// blocksRestart reports whether a restart would not help a component, or would stop something that runs.
func (k *Keeper) blocksRestart(p *part, mistakes []inputs.Mistake) bool {
	for _, m := range mistakes {
		other := k.part(m.Input)
		fallsBackAgain := other != nil && other != p && other.fallback != nil
		if m.Code == health.StartInputInvalid && !fallsBackAgain {
			return true
		}
	}
	return false
}
