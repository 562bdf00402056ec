package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

const (
	namespaceMeaning = "NAMESPACE of claims that are named without one (default: default)"
	yesMeaning       = "Do not ask for confirmation on a terminal"
)

var outputMeaning = regexp.MustCompile(`^Output FORMAT, one of: ([a-z, ]+) \(default: "table"\)$`)

// inUsage returns how the line of usage shows a flag that the start of the page explains, or "".
func inUsage(f cli.Flag) string {
	_, meaning, _ := strings.Cut(f.String(), "\t")
	if formats := outputMeaning.FindStringSubmatch(meaning); formats != nil {
		return "[-o " + strings.ReplaceAll(formats[1], ", ", "|") + "] "
	}
	switch meaning {
	case namespaceMeaning:
		return "[-n NAMESPACE] "
	case yesMeaning:
		return "[--yes] "
	}
	return ""
}

func TestCommandReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const first, last = "<!-- make golden writes this section -->\n", "<!-- end of make golden -->"
	text, err := os.ReadFile(checkout + "/docs/reference/commands.md")
	before, rest, _ := strings.Cut(string(text), first)
	_, after, found := strings.Cut(rest, last)
	if !found {
		t.Fatalf("the page lacks its generated section: %v", err)
	}
	var list strings.Builder
	commands(App().Commands, "kelp", func(line string, c *cli.Command) {
		if c.Name == "help" {
			return
		}
		if line == "kelp "+c.Name {
			fmt.Fprintf(&list, "\n## %s\n\n", line)
		}
		isOnlyGroup := len(c.VisibleCommands()) > 0 && len(c.VisibleFlags()) == 0 && len(c.Aliases) == 0
		if !isOnlyGroup {
			writeUsage(&list, line, c)
			writeOptions(&list, c)
		}
	})
	golden.Check(t, "../"+checkout+"/docs/reference/commands.md", []byte(before+first+list.String()+"\n"+last+after))
}

// aboutExitStatus matches a sentence about the exit status.
var aboutExitStatus = regexp.MustCompile(`[^.]*(exit status|[Ee]xits with status|gives status)[^.]*\.`)

func writeUsage(b *strings.Builder, line string, c *cli.Command) {
	usage := line + " "
	for _, f := range c.VisibleFlags() {
		usage += inUsage(f)
	}
	if slices.Contains(flagNames(c.Flags), configFlag) {
		usage += "[settings] "
	}
	if strings.Contains(c.Description, remoteHelp) {
		usage += "[remote] "
	}
	fmt.Fprintf(b, "- `%s`: %s.", strings.TrimSpace(usage+c.ArgsUsage), c.Usage)
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, " Alias: `%s`.", strings.Join(c.Aliases, "`, `"))
	}
	for _, sentence := range aboutExitStatus.FindAllString(strings.ReplaceAll(c.Description, "\n", " "), -1) {
		b.WriteString(" " + strings.TrimSpace(sentence))
	}
	b.WriteString("\n")
}

// writeOptions writes the flags of a command, without those that the start of the page explains.
func writeOptions(b *strings.Builder, c *cli.Command) {
	settings := flagNames(ServerFlags())
	hasSettings := slices.Contains(flagNames(c.Flags), configFlag)
	for _, f := range c.VisibleFlags() {
		if _, own := f.(*ownFlag); hasSettings && !own && slices.Contains(settings, f.Names()[0]) {
			continue
		}
		if strings.Contains(c.Description, remoteHelp) && slices.Contains([]string{"kubeconfig", "context"}, f.Names()[0]) {
			continue
		}
		if inUsage(f) != "" {
			continue
		}
		option, meaning, _ := strings.Cut(f.String(), "\t")
		fmt.Fprintf(b, "  - `%s`: %s\n", option, meaning)
	}
}
