package status

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/node/paths"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// pathsPause is the time between two trials of the paths, which can run several programs.
const pathsPause = 500 * time.Millisecond

// Ask returns the status of this machine for users. Unlike for systemd and upgrades, it is not ready
// while a path of its pods is blocked.
func Ask(ctx context.Context, socket string) (localapi.Status, error) {
	st, err := localapi.Ask(ctx, socket)
	st.Ready = st.Ready && !slices.ContainsFunc(st.Problems, func(p health.Problem) bool { return isPath(p) && p.Severity == health.Error })
	return st, err
}

// Wait returns the status as soon as all components are ready, and a new trial of the paths has
// succeeded. After the limit it completes the current trial, and returns the last status without an error.
func Wait(ctx context.Context, socket string, limit time.Duration) (st localapi.Status, err error) {
	_ = poll.Until(ctx, limit, func(limited context.Context) error {
		if st, err = localapi.Ask(ctx, socket); st.Ready {
			if st = withPaths(ctx, socket, st); !st.Ready {
				poll.Pause(limited, pathsPause)
			}
		}
		if st.Ready || errors.Is(err, localapi.ErrNotRoot) {
			return nil
		}
		return errors.New("not ready")
	})
	return st, err
}

func withPaths(ctx context.Context, socket string, st localapi.Status) localapi.Status {
	report, err := paths.Ask(ctx, socket)
	if after, err := localapi.Ask(ctx, socket); err == nil { // a trial can take seconds
		st = after
	}
	st.Ready = st.Ready && err == nil && !report.NotReady
	st.Problems = slices.DeleteFunc(st.Problems, isPath)
	notReady := func(object, cause string) {
		st.Problems = append(st.Problems, health.Problem{Code: health.ComponentNotReady, Object: object, Cause: cause}.Complete(names.PathProbes, time.Now()))
	}
	if err != nil {
		notReady("", err.Error())
	}
	for _, r := range report.Results {
		if r.State == paths.Waiting {
			notReady(r.To, r.Message)
		}
	}
	if report.Problem != nil {
		st.Problems = append(st.Problems, *report.Problem)
	}
	return st
}

func isPath(p health.Problem) bool { return p.Code == health.PathBlocked }

// WhyNotReady returns the error for a status that is not ready.
func WhyNotReady(st localapi.Status) error {
	if st.Snapshot.Ready() {
		return errors.New("not ready: a path of pods does not work")
	}
	return errors.New(st.Line(time.Now()))
}
