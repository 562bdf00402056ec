package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

type status string

const (
	passed  status = "ok"
	failed  status = "FAILED"
	flaky   status = "flaky" // it failed, and passed when it was repeated
	skipped status = "skipped"
)

// record is the last result of a scenario.
type record struct {
	Scenario string `json:"scenario"`
	Status   status `json:"status"`
	Commit   string `json:"commit"`
	Seconds  int    `json:"seconds"`
	// Logs is the directory with the output and the journals, if it failed or is flaky.
	Logs string `json:"logs,omitempty"`
}

func (r record) String() string {
	line := fmt.Sprintf("%-7s %5d s  %s  %s", r.Status, r.Seconds, r.Commit, r.Scenario)
	if r.Logs != "" {
		line += ", logs in " + r.Logs
	}
	return line
}

// records is the directory with the results of a step, one file for each scenario.
type records string

func (r records) path(id string) string {
	return filepath.Join(string(r), "scenarios", url.PathEscape(id)+".json")
}

// read returns the record of a scenario. One without a readable record has not passed.
func (r records) read(id string) record {
	missing := record{Scenario: id, Status: failed}
	text, err := os.ReadFile(r.path(id))
	if err != nil {
		return missing
	}
	var found record
	if err := json.Unmarshal(text, &found); err != nil {
		return missing
	}
	return found
}

func (r records) write(result record) error {
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	return writeFile(r.path(result.Scenario), string(text)+"\n")
}

// forget deletes the record of a scenario, and the result that scripts/steps has for the whole step.
func (r records) forget(id string) error {
	return errors.Join(os.RemoveAll(r.path(id)), os.RemoveAll(filepath.Join(string(r), "result")))
}

// writeFlaky lists the flaky scenarios for the summary of scripts/steps.
func (r records) writeFlaky(results []record) error {
	var list strings.Builder
	for _, result := range results {
		if result.Status == flaky {
			fmt.Fprintln(&list, result)
		}
	}
	return writeFile(filepath.Join(string(r), "flaky"), list.String())
}

func writeFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

func appendToFile(path, text string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	return errors.Join(err, file.Close())
}
