package doctor

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	logLines     = 8
	logLineBytes = 240
	// errorLines is how many of the shown lines can be errors from before the end of the log.
	errorLines = 4
	// maxIndented limits the frames of a stack after the line with its error.
	maxIndented = 2
)

var (
	// timesAndIDs matches what differs between lines that say the same, but not the status of a response.
	timesAndIDs = regexp.MustCompile(`\d+([:./-]\d+)+|\d{4,}| \d+ \[`)
	errorWords  = regexp.MustCompile(`(?i)\b(error|fatal|panic|critical|emerg|denied|refused|failed|cannot)\b|exception\b|" 5\d\d `)
)

// lastLines returns the end of a log as text for a terminal. Errors that the end would hide take the
// place of its first lines.
func lastLines(log string) []string {
	lines := distinctLines(log)
	show := make([]bool, len(lines))
	shown := 0
	for i := len(lines) - 1; i >= 0 && shown < errorLines; i-- {
		if errorWords.MatchString(lines[i]) {
			show[i] = true
			shown++
		}
	}
	for i := len(lines) - 1; i >= 0 && shown < logLines; i-- {
		if !show[i] {
			show[i] = true
			shown++
		}
	}
	chosen := []string{}
	for i, line := range lines {
		if show[i] {
			chosen = append(chosen, line)
		}
	}
	return chosen
}

// distinctLines returns the last of the lines that say the same, without most frames of stacks.
func distinctLines(log string) (lines []string) {
	var patterns []string
	indented := 0
	for raw := range strings.Lines(log) {
		line := printable.Shorten(printable.Line(printable.Redact(printable.WithoutColors(raw))), logLineBytes)
		if line == "" {
			continue
		}
		indented++
		if raw[0] != ' ' && raw[0] != '\t' {
			indented = 0
		}
		if indented > maxIndented && !errorWords.MatchString(line) {
			continue
		}
		pattern := timesAndIDs.ReplaceAllString(line, "")
		if i := slices.Index(patterns, pattern); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
			patterns = slices.Delete(patterns, i, i+1)
		}
		lines = append(lines, line)
		patterns = append(patterns, pattern)
	}
	return lines
}
