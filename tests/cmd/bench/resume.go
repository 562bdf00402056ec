package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// buildID returns the checksum of the binary under test, so that a table never mixes two builds.
func buildID() (string, error) {
	path, err := hosts.Binary()
	if err != nil {
		return "", err
	}
	file, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read the binary under test: %w", err)
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return "", fmt.Errorf("read the binary under test: %w", err)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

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
	case last.Build != next.Build:
		return last, fmt.Errorf("resume %s: it is from another build of kelp", path)
	case last.Quick != next.Quick:
		return last, fmt.Errorf("resume %s: its measurements have another length", path)
	case last.Release != next.Release:
		return last, fmt.Errorf("resume %s: it compares with another release", path)
	}
	return last, nil
}
