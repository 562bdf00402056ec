package timerslack

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// ownSlack returns the slack of the calling thread.
func ownSlack() (time.Duration, error) {
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return 0, fmt.Errorf("get timer slack: %w", err)
	}
	return time.Duration(slack), nil
}

// setAll sets the slack of all threads. One that starts meanwhile can inherit the old value, so this
// repeats until it finds no new thread.
func setAll(slack time.Duration) error {
	var errs []error
	done := map[string]bool{}
	for known := -1; len(done) > known; {
		known = len(done)
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("list threads of this process: %w", err)
		}
		for _, t := range threads {
			if !done[t.Name()] {
				done[t.Name()] = true
				errs = append(errs, set(t.Name(), slack))
			}
		}
	}
	return errors.Join(errs...)
}

func set(thread string, slack time.Duration) error {
	err := os.WriteFile("/proc/"+thread+"/timerslack_ns", strconv.AppendInt(nil, slack.Nanoseconds(), 10), 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) {
		return nil // the thread has ended
	}
	return err
}
