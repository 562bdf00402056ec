package disks

import (
	"context"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/disk"
)

// surveyStep limits each of the two steps of Survey. It is too short to blame a disk.
const surveyStep = 2500 * time.Millisecond

// Survey returns the problems that a command can find within five seconds, also while kelp is stopped.
// It writes nothing. Where Watch reports the same directory, that knows more.
func Survey(ctx context.Context, cfg config.Config) (found []health.Problem) {
	measuring, cancel := context.WithTimeout(ctx, surveyStep)
	defer cancel()
	list := Measure(measuring, Dirs(cfg), disk.Patience)
	counting, cancel := context.WithTimeout(ctx, surveyStep)
	defer cancel()
	for _, d := range list {
		if errors.Is(d.Err, context.DeadlineExceeded) {
			d.Err = errors.New("no response in time")
		}
		if d.short() {
			d.Growth = growthOf(counting, cfg, d)
			d.Usage, _ = Count(counting, cfg, d) // the problem is true without it
		}
		found = append(found, d.Problems()...)
	}
	return found
}
