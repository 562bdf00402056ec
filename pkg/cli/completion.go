package cli

import (
	"context"
	"embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

//go:embed completion
var scripts embed.FS

var shells = []string{"bash", "zsh", "fish"}

// completionCommand prints a completion script. The scripts call the hidden command __complete, so
// they stay valid when commands and flags change.
func completionCommand() *cli.Command {
	return &cli.Command{
		Name: "completion", Usage: "Print the shell completion script for bash, zsh or fish", ArgsUsage: "bash|zsh|fish",
		Description: `Examples:
  # Install completion for bash
  kelp completion bash > /etc/bash_completion.d/kelp

  # Install completion for zsh
  kelp completion zsh > /usr/local/share/zsh/site-functions/_kelp

  # Install completion for fish
  kelp completion fish > /etc/fish/completions/kelp.fish`,
		Action: func(c *cli.Context) error {
			shell := c.Args().First()
			if c.Args().Len() != 1 || !slices.Contains(shells, shell) {
				return hint.Wrap(fmt.Errorf("shell %q is not supported", shell), "kelp completion bash|zsh|fish")
			}
			script, err := scripts.ReadFile("completion/" + shell)
			if err != nil {
				return fmt.Errorf("read completion script: %w", err)
			}
			_, err = c.App.Writer.Write(script)
			return err
		},
	}
}

// completeCommand prints the candidates for the last word of a command line, one per line: the
// word, a tab and a description. If it prints nothing, the shell completes file names.
func completeCommand() *cli.Command {
	return &cli.Command{
		Name: "__complete", Hidden: true, SkipFlagParsing: true,
		Action: func(c *cli.Context) error {
			words := c.Args().Slice()
			if len(words) == 0 {
				words = []string{""}
			}
			if words[0] == "kubectl" && len(words) > 1 {
				return completeKubectl(c, words[1:])
			}
			ctx, cancel := context.WithTimeout(c.Context, completionTimeout)
			defer cancel()
			c.Context = ctx
			return writeCandidates(c.App.Writer, complete(c, words))
		},
	}
}

// completeKubectl calls kubectl's own __complete, which prints the same format.
func completeKubectl(c *cli.Context, words []string) error {
	return appOf(toolCommands()).RunContext(c.Context, slices.Concat([]string{"kelp", "kubectl", "__complete"}, words))
}

type candidate struct{ word, help string }

func writeCandidates(w io.Writer, list []candidate) error {
	for _, c := range list {
		if _, err := fmt.Fprintf(w, "%s\t%s\n", c.word, c.help); err != nil {
			return err
		}
	}
	return nil
}

// complete returns the candidates for the last of words.
func complete(c *cli.Context, words []string) []candidate {
	// bash splits words at =, so --log-level=de arrives as three words.
	words = slices.DeleteFunc(slices.Clone(words), func(w string) bool { return w == "=" })
	if len(words) == 0 {
		return nil
	}
	before, typed := words[:len(words)-1], words[len(words)-1]
	commands, flags, line := c.App.Commands, c.App.Flags, "kelp"
	wantsValue := ""
	for _, w := range before {
		switch {
		case wantsValue != "":
			wantsValue = ""
		case strings.HasPrefix(w, "-"):
			wantsValue = valueFlag(flags, w)
		default:
			if next := commandNamed(commands, w); next != nil {
				commands, flags, line = next.Subcommands, next.Flags, line+" "+next.Name
			}
		}
	}
	var list []candidate
	switch {
	case wantsValue != "":
		list = valuesOf(c, flags, wantsValue)
	case strings.HasPrefix(typed, "-"):
		list = flagCandidates(flags)
	case argumentNames[line] != nil:
		list = plain(argumentNames[line](c))
	default:
		list = commandCandidates(commands)
	}
	return slices.DeleteFunc(list, func(c candidate) bool { return !strings.HasPrefix(c.word, typed) })
}

func commandNamed(commands []*cli.Command, name string) *cli.Command {
	for _, c := range commands {
		if c.HasName(name) {
			return c
		}
	}
	return nil
}

// valueFlag returns the name of the flag in word if the next word is its value.
func valueFlag(flags []cli.Flag, word string) string {
	name := strings.TrimLeft(word, "-")
	if strings.Contains(name, "=") {
		return ""
	}
	for _, f := range flags {
		if d, ok := f.(cli.DocGenerationFlag); ok && slices.Contains(f.Names(), name) && d.TakesValue() {
			return f.Names()[0]
		}
	}
	return ""
}

// valuesOf returns the values for one of these flags.
func valuesOf(c *cli.Context, flags []cli.Flag, name string) []candidate {
	for _, f := range flags {
		if f, ok := f.(*formatFlag); ok && f.Name == name {
			return plain(f.formats)
		}
	}
	if f, ok := config.FieldByFlag(name); ok && len(f.Values) > 0 {
		return plain(f.Values)
	}
	switch name {
	case "disable":
		return plain(config.PackagedComponents)
	case "role":
		return plain([]string{string(token.Server), string(token.Agent)})
	case "for":
		return plain(nodeNames(c))
	}
	return nil
}

func plain(words []string) (list []candidate) {
	for _, w := range words {
		list = append(list, candidate{w, ""})
	}
	return list
}

func flagCandidates(flags []cli.Flag) []candidate {
	list := []candidate{{"--help", "Show help"}}
	for _, f := range flags {
		help := ""
		if d, ok := f.(cli.DocGenerationFlag); ok {
			help = d.GetUsage()
		}
		for _, name := range f.Names() {
			if len(name) > 1 && name != "help" {
				list = append(list, candidate{"--" + name, help})
			}
		}
	}
	return list
}

func commandCandidates(commands []*cli.Command) (list []candidate) {
	for _, c := range commands {
		if !c.Hidden {
			list = append(list, candidate{c.Name, c.Usage})
		}
	}
	return list
}
