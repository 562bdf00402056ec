package timerslack

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/threads"
)

// ownSlack returns the slack of the calling thread.
func ownSlack() (time.Duration, error) {
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return 0, fmt.Errorf("get timer slack: %w", err)
	}
	return time.Duration(slack), nil
}

// setAll sets the slack of all threads.
func setAll(slack time.Duration) error {
	return threads.ChangeAll(func(id int) error { return set(id, slack) })
}

func set(thread int, slack time.Duration) error {
	path := fmt.Sprintf("/proc/%d/timerslack_ns", thread)
	err := os.WriteFile(path, strconv.AppendInt(nil, slack.Nanoseconds(), 10), 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return nil // the thread has ended
	}
	return err
}
