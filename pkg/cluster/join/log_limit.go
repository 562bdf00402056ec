package join

import (
	"context"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// logInterval is the time in which each caller gets one log message.
	logInterval = time.Minute
	// maxCallers is the number of callers that get messages of their own in this time.
	maxCallers = 100
)

// caller is a client that sends requests. The identity is empty unless the client is authenticated,
// so that guesses from a network do not hide failures of its valid machines.
type caller struct{ network, identity string }

// logLimit limits log messages about rejected and failed requests.
type logLimit struct {
	mu         sync.Mutex
	suppressed map[caller]int // messages since the last one about a caller
}

func newLogLimit() *logLimit { return &logLimit{suppressed: map[caller]int{}} }

// allow reports whether a request may be logged. It counts the others.
func (l *logLimit) allow(from caller) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, known := l.suppressed[from]; !known && len(l.suppressed) >= maxCallers {
		from = caller{network: "others"}
	}
	if _, known := l.suppressed[from]; known {
		l.suppressed[from]++
		return false
	}
	l.suppressed[from] = 0
	return true
}

// summarize logs the number of suppressed messages every minute, until ctx ends.
func (l *logLimit) summarize(ctx context.Context) error {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		for from, count := range l.reset() {
			log.G(ctx).WithField("address", from.network).WithField("name", from.identity).WithField("count", count).Warn("rejected or failed more join requests")
		}
	}, logInterval)
	return nil
}

// reset returns the callers with suppressed messages and resets their counts. It removes callers
// without any, so that their next request is logged.
func (l *logLimit) reset() map[caller]int {
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := map[caller]int{}
	for from, count := range l.suppressed {
		if count == 0 {
			delete(l.suppressed, from)
			continue
		}
		counts[from], l.suppressed[from] = count, 0
	}
	return counts
}
