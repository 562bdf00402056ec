package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/internal/golden"
)

const referencePreface = `<!-- Generated from the help of the commands by make golden. DO NOT EDIT. -->
# Command reference

This page has the texts of ` + "`kelp COMMAND --help`" + `. Options can stand before or after arguments.
A command exits with status 0 if it succeeds and 1 if it fails, unless its description says more.
Commands with ` + "`[settings]`" + ` accept all [settings](settings.md) as options, and another
configuration file with ` + "`--config FILE`, `-c` or `KELP_CONFIG`" + `.
Commands with ` + "`[remote]`" + ` also work [without root, and on another machine](remote.md). They use
your kubeconfig, or ` + "`--kubeconfig FILE` and `--context NAME`" + `.

A line of usage can also have these options:

| option | meaning |
|---|---|
` + "| `--namespace NAMESPACE, -n NAMESPACE` | " + namespaceMeaning + ` |
` + "| `--output FORMAT, -o FORMAT` | One of the listed formats (default: table)" + ` |
` + "| `--yes, -y` | " + yesMeaning + ` |

| command | summary |
|---|---|
`

const (
	namespaceMeaning = "NAMESPACE of claims that are named without one (default: default)"
	yesMeaning       = "Do not ask for confirmation on a terminal"
)

var outputMeaning = regexp.MustCompile(`^Output FORMAT, one of: ([a-z, ]+) \(default: "table"\)$`)

// inUsage returns how the line of usage shows a flag that the preface explains, or "".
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
	var index, sections strings.Builder
	commands(App().Commands, "kelp", func(line string, c *cli.Command) {
		if c.Name == "help" {
			return
		}
		heading := "###"
		if line == "kelp "+c.Name {
			heading = "##"
			fmt.Fprintf(&index, "| [`%s`](#%s) | %s |\n", line, strings.ReplaceAll(line, " ", "-"), c.Usage)
		}
		fmt.Fprintf(&sections, "\n%s %s\n\n%s.\n", heading, line, c.Usage)
		writeUsage(&sections, line, c)
		writeOptions(&sections, c)
	})
	page := referencePreface + index.String() + sections.String()
	golden.Check(t, "../"+checkout+"/docs/reference/commands.md", []byte(page))
}

func writeUsage(b *strings.Builder, line string, c *cli.Command) {
	if len(c.Aliases) > 0 {
		fmt.Fprintf(b, "Alias: `%s`.\n", strings.Join(c.Aliases, "`, `"))
	}
	usage := line
	if len(c.VisibleCommands()) > 0 {
		usage += " [COMMAND]"
	}
	usage += " [options] "
	for _, f := range c.VisibleFlags() {
		usage += inUsage(f)
	}
	if slices.Contains(flagNames(c.Flags), configFlag) {
		usage += "[settings] "
	}
	if strings.Contains(c.Description, remoteHelp) {
		usage += "[remote] "
	}
	usage += c.ArgsUsage
	description := strings.Replace(c.Description, remoteHelp, "", 1)
	fmt.Fprintf(b, "\n```text\n%s\n```\n", strings.TrimSpace(strings.TrimSpace(usage)+"\n\n"+description))
}

// writeOptions writes the flags of a command, without those that the preface explains.
func writeOptions(b *strings.Builder, c *cli.Command) {
	heading := "\n| option | meaning |\n|---|---|\n"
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
		option, meaning, _ := strings.Cut(strings.ReplaceAll(f.String(), "|", `\|`), "\t")
		fmt.Fprintf(b, "%s| `%s` | %s |\n", heading, option, meaning)
		heading = ""
	}
}
