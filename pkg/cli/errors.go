package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

func exitStatus(err error) int {
	var coded cli.ExitCoder
	if errors.As(err, &coded) && coded.ExitCode() > 0 {
		return coded.ExitCode()
	}
	return 1
}

// indent aligns the lines of joined errors.
func indent(text string) string {
	return strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", "\n       ")
}

// usageError returns the error for invalid flags: one line with the nearest flag, without the help.
func usageError(c *cli.Context, err error, _ bool) error {
	name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -")
	if !unknown {
		return fmt.Errorf("%s: %w", commandLine(c), err)
	}
	name = strings.TrimLeft(name, "-")
	flags := c.App.Flags
	if c.Command != nil && len(c.Command.Flags) > 0 {
		flags = c.Command.Flags
	}
	var known []string
	for _, f := range flags {
		known = append(known, f.Names()...)
	}
	unknownFlag := fmt.Errorf("%s: unknown flag %s", commandLine(c), dashed(name))
	if advice := config.Advice(name); advice != "" {
		return hint.Wrap(unknownFlag, advice)
	}
	if near := nearest.Name(name, known); near != "" {
		return hint.Wrap(unknownFlag, "did you mean "+dashed(near)+"?")
	}
	return hint.Wrap(unknownFlag, commandLine(c)+" --help lists the flags")
}

func dashed(name string) string {
	if len(name) == 1 {
		return "-" + name
	}
	return "--" + name
}

// commandLine returns the command with its parents, such as kelp config show.
func commandLine(c *cli.Context) string {
	if c.Command == nil || c.Command.HelpName == "" {
		return c.App.Name
	}
	return c.Command.HelpName
}

func unknownCommand(name string, commands []*cli.Command, parent string) error {
	var known []string
	for _, c := range commands {
		if !c.Hidden {
			known = append(known, c.Names()...)
		}
	}
	err := fmt.Errorf("%s: unknown command %q", parent, name)
	if advice := adviceForCommand(name); parent == "kelp" && advice != "" {
		return hint.Wrap(err, advice)
	}
	if near := nearest.Name(name, known); near != "" {
		return hint.Wrap(err, "did you mean "+parent+" "+near+"?")
	}
	return hint.Wrap(err, parent+" --help lists the commands")
}

// adviceForCommand returns what replaces a command of kubectl, k3s or another tool, or "".
func adviceForCommand(name string) string {
	switch name {
	case "get", "describe", "apply", "create", "delete", "edit", "patch", "exec", "run", "top", "scale", "rollout",
		"label", "annotate", "taint", "cordon", "uncordon", "drain", "port-forward", "cp", "explain", "events":
		return "did you mean kelp kubectl " + name + "?"
	case "helm":
		return "kelp installs charts from HelmChart objects: kelp kubectl get helmcharts -A; helm itself works with the output of kelp kubeconfig"
	case "uninstall", "killall":
		return "install.sh installs a script for that: kelp-" + name + ".sh"
	case "check-config":
		return "kelp check checks this machine, and kelp config validate checks a file"
	case "start", "stop", "restart":
		return "kelp runs as a service: systemctl " + name + " kelp, or kelp-agent on an agent"
	case "backup", "restore":
		return "see kelp snapshot --help for the cluster, and kelp volume --help for volumes"
	}
	return ""
}
