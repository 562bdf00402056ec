package release

import (
	"regexp"
	"slices"
	"strings"
)

// location matches the position in a template at the end of a line, as in Helm's errors.
var location = regexp.MustCompile(`(?:^| )(\S*templates/\S+:\d+(?::\d+)?)$`)

// oneLine returns an error of Helm in one line. Those of templates list all templates that include
// each other: only the innermost one counts.
func oneLine(err error) string {
	var lines []string
	innermost, at := -1, ""
	for line := range strings.Lines(err.Error()) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		if found := location.FindStringSubmatch(line); found != nil {
			innermost, at = len(lines), found[1]
		}
		lines = append(lines, line)
	}
	if innermost < 0 {
		return strings.Join(lines, " ")
	}
	rest := slices.DeleteFunc(lines[innermost+1:], func(line string) bool { return strings.HasPrefix(line, "executing ") })
	return at + ": " + strings.Join(rest, " ")
}
