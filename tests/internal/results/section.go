package results

import (
	"fmt"
	"os"
	"strings"
)

// WriteSection replaces the results of a command in a page.
func WriteSection(path, command, text string) error {
	page, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("write results of %s: %w", command, err)
	}
	changed, err := replaceSection(string(page), command, text)
	if err != nil {
		return fmt.Errorf("write results of %s to %s: %w", command, path, err)
	}
	if err := os.WriteFile(path, []byte(changed), 0o644); err != nil {
		return fmt.Errorf("write results of %s: %w", command, err)
	}
	return nil
}

// replaceSection replaces the text between the comments for a command.
func replaceSection(page, command, text string) (string, error) {
	first, last := "<!-- "+command+" writes this section -->\n", "<!-- end of "+command+" -->"
	before, rest, found := strings.Cut(page, first)
	_, after, ended := strings.Cut(rest, last)
	if !found || !ended {
		return "", fmt.Errorf("the page lacks the comments %q and %q", strings.TrimSpace(first), last)
	}
	return before + first + "\n" + strings.TrimSpace(text) + "\n\n" + last + after, nil
}
