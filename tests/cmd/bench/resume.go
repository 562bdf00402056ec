package main

import (
	"encoding/json"
	"fmt"
	"os"
)

// resumed returns the report of the last run, if that measured in the same way as the new one.
func resumed(path string, next Report) (last Report, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &last)
	}
	switch {
	case err != nil:
		return last, fmt.Errorf("read results of the last run: %w", err)
	case last.Machine != next.Machine:
		return last, fmt.Errorf("resume %s: it is from another machine: %s", path, last.Machine)
	case last.Steps != next.Steps || last.Quick != next.Quick:
		return last, fmt.Errorf("resume %s: it has other rows or shorter measurements", path)
	case last.Release == nil || last.Release.Commit != next.Release.Commit:
		return last, fmt.Errorf("resume %s: it compares with another release", path)
	}
	return last, nil
}
