package workloads

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/observe"
)

const (
	// minRepeats is how often something must happen before it counts as recurring.
	minRepeats = 3
	// minSpan tells what recurs from a single burst.
	minSpan = 2 * time.Minute
	// minQuiet is the shortest silence that ends a series. Kubernetes records a frequent event only every
	// five minutes.
	minQuiet = 6 * time.Minute
	// maxHistory is how long a restart or the loss of a pod counts.
	maxHistory = 24 * time.Hour
)

// series counts something that has happened several times.
type series struct {
	count       int
	first, last time.Time
	// reason and message are those of the last time.
	reason, message string
}

func seriesOf(v *corev1.Event) series {
	s := series{count: max(1, int(v.Count)), first: v.FirstTimestamp.Time, last: observe.EventTime(v), reason: v.Reason, message: v.Message}
	if v.Series != nil {
		s.count = max(1, int(v.Series.Count))
		s.first = v.EventTime.Time
	}
	if s.first.IsZero() {
		s.first = s.last
	}
	return s
}

func (s series) plus(other series) series {
	if s.count == 0 {
		return other
	}
	if other.first.Before(s.first) {
		s.first = other.first
	}
	if other.last.After(s.last) {
		s.last = other.last
		s.reason = other.reason
		s.message = other.message
	}
	s.count += other.count
	return s
}

func (s series) span() time.Duration { return s.last.Sub(s.first) }

// goesOn reports whether it has happened often, and has not been absent for twice its usual interval.
func (s series) goesOn(now time.Time) bool {
	return s.count >= minRepeats && now.Sub(s.last) < max(minQuiet, 2*s.span()/time.Duration(s.count-1))
}

func (s series) describe(now time.Time) string {
	return fmt.Sprintf("%d times in %s, last %s ago", s.count, duration.HumanDuration(now.Sub(s.first)), duration.HumanDuration(now.Sub(s.last)))
}
