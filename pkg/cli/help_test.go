package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/urfave/cli/v2"
)

// commands calls do with each visible command and its parents, such as kelp config show.
func commands(list []*cli.Command, parents string, do func(line string, c *cli.Command)) {
	for _, c := range list {
		if c.Hidden {
			continue
		}
		line := parents + " " + c.Name
		do(line, c)
		commands(c.Subcommands, line, do)
	}
}

func TestCommandsHaveSummaryAndExamples(t *testing.T) {
	t.Parallel()
	commands(App().Commands, "kelp", func(line string, c *cli.Command) {
		if len(c.Usage) > 90 || !unicode.IsUpper(rune(c.Usage[0])) || strings.HasSuffix(c.Usage, ".") {
			t.Errorf("%s: want a short summary that starts with a capital letter and has no full stop: %q", line, c.Usage)
		}
		if len(c.Subcommands) == 0 && !c.HideHelp && !strings.Contains(c.Description, "Examples:\n  # ") {
			t.Errorf("%s has no examples", line)
		}
		for text := range strings.Lines(c.Description) {
			if len(strings.TrimSuffix(text, "\n")) > 100 && !strings.HasPrefix(text, "  ") {
				t.Errorf("%s: the description has a long line: %s", line, text)
			}
		}
	})
}

func TestExamplesAreValid(t *testing.T) {
	t.Parallel()
	app := App()
	commands(app.Commands, "kelp", func(line string, c *cli.Command) {
		for text := range strings.Lines(c.Description) {
			words := strings.Fields(text)
			if !strings.HasPrefix(text, "  ") || !slices.Contains(words, "kelp") || words[0] == "#" || words[0] == "systemctl" {
				continue
			}
			list, flags := app.Commands, app.Flags
			for _, word := range words[slices.Index(words, "kelp")+1:] {
				name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
				if next := commandNamed(list, word); next != nil {
					list, flags = next.Subcommands, next.Flags
					if next.SkipFlagParsing {
						break
					}
				} else if word == "--" { // the rest are flags for another machine
					flags = ServerFlags()
				} else if isFlag(word) && !slices.ContainsFunc(flags, func(f cli.Flag) bool { return slices.Contains(f.Names(), name) }) {
					t.Errorf("%s: unknown flag %s in the example %s", line, word, text)
				}
			}
		}
	})
}

func TestHelp(t *testing.T) {
	t.Parallel()
	for line, want := range map[string][]string{
		"help":                {"\nCluster Commands:\n", "\n  token ", "\nUsage:\n  kelp COMMAND [options]\n"},
		"token --help":        {"\nCommands:\n  create  Create a join token", "\nUsage:\n  kelp token [COMMAND] [options]\n"},
		"help token":          {"\nCommands:\n  create  Create a join token"},
		"token create --help": {"Create a join token and print it.\n\n", "\nExamples:\n", "(default: 24h)", "--config FILE", "\nUsage:\n  kelp token create [options] [-- FLAG...]\n", `The options of "kelp server" are accepted`},
		"server --help":       {"\nOptions (network):\n  --", "--cluster-cidr", "--cluster-reset"},
		"upgrade --help":      {"\nUsage:\n  kelp upgrade [options] FILE|URL\n"},
	} {
		out, err := run(t, strings.Fields(line)...)
		if err != nil {
			t.Errorf("kelp %s: %v", line, err)
		}
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("kelp %s does not contain %q:\n%s", line, text, out)
			}
		}
		if strings.Contains(out, "\n  help") || strings.Contains(out, "\n\n\n") || line != "server --help" && strings.Contains(out, "--cluster-cidr") {
			t.Errorf("kelp %s has more than expected:\n%s", line, out)
		}
	}
}

func TestVersionAsJSON(t *testing.T) {
	t.Parallel()
	text, err := run(t, "version")
	if err != nil {
		t.Fatal(err)
	}
	if same, err := run(t, "--version"); err != nil || text != same {
		t.Errorf("kelp version prints %q, kelp --version %q, %v", text, same, err)
	}
	out, err := run(t, "version", "-o", "json")
	if err != nil {
		t.Fatal(err)
	}
	var v struct{ Version, Commit, Kubernetes, Go, Platform string }
	if err := json.Unmarshal([]byte(out), &v); err != nil || !strings.HasPrefix(text, "kelp "+v.Version+"\ncommit "+v.Commit+"\n") {
		t.Errorf("%v: %s", err, out)
	}
}
