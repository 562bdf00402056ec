package threads

import (
	"errors"
	"fmt"
	"os"
	"strconv"
)

// ChangeAll calls change once with the ID of each thread, which may have ended by then. A thread that
// starts meanwhile can inherit the old state, so this repeats until it finds no new one.
func ChangeAll(change func(id int) error) error {
	var errs []error
	changed := map[int]bool{}
	for {
		known := len(changed)
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return fmt.Errorf("list threads of this process: %w", err)
		}
		for _, t := range tasks {
			id, err := strconv.Atoi(t.Name())
			if err != nil {
				return fmt.Errorf("list threads of this process: %w", err)
			}
			if !changed[id] {
				changed[id] = true
				errs = append(errs, change(id))
			}
		}
		if len(changed) == known {
			return errors.Join(errs...)
		}
	}
}
