package main

import (
	"bytes"
	"fmt"
	"strconv"
	"time"
)

// leak keeps five more megabytes ten times a second, up to a limit.
func leak(megabytes string) error {
	limit, err := strconv.Atoi(megabytes)
	if err != nil {
		return fmt.Errorf("%q is not a number of megabytes", megabytes)
	}
	const step = 5
	var kept [][]byte
	for range time.Tick(100 * time.Millisecond) {
		if len(kept)*step < limit {
			kept = append(kept, bytes.Repeat([]byte{1}, step<<20))
		}
	}
	return nil
}
