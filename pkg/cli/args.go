package cli

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/server"
)

func argsCommand() *cli.Command {
	return &cli.Command{
		Name:      "args",
		Usage:     "Show the arguments of a Kubernetes component and their sources",
		ArgsUsage: "COMPONENT",
		Description: `The components are kube-apiserver, kube-controller-manager, kube-scheduler, etcd, kubelet and
kube-proxy. Give options of "kelp server" to see their effect.

Examples:
  # Show the arguments of the API server
  kelp args kube-apiserver

  # Print the arguments of the kubelet as flags
  kelp args kubelet -o flags`,
		Flags:  withConfigFlags(outputFlag("table", "flags", "json")),
		Action: takesOne("component", "kelp args kube-apiserver", loading(runningConfig, showArgs)),
	}
}

// componentsWithArguments are the components that kelp args accepts.
var componentsWithArguments = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "etcd", "kubelet", "kube-proxy"}

func showArgs(c *cli.Context, cfg config.Config) error {
	var n *node.Node
	if !cfg.Components.DisableAgent {
		var err error
		if n, err = node.New(c.Context, cfg); err != nil {
			return err
		}
	}
	set, err := server.Arguments(cfg, n, c.Args().First())
	if err != nil {
		return err
	}
	return printArgs(c, set)
}

func printArgs(c *cli.Context, set *arguments.Set) error {
	switch given(c, "output") {
	case "json":
		return printJSON(c.App.Writer, set.Entries())
	case "flags":
		for _, line := range set.Render() {
			fmt.Fprintln(c.App.Writer, line)
		}
		return nil
	}
	t := newTable(c.App.Writer)
	fmt.Fprintln(t, "ARGUMENT\tVALUE\tSET BY")
	for _, e := range set.Entries() {
		for _, v := range e.Values {
			fmt.Fprintf(t, "%s\t%s\t%s\n", e.Key, v.Text, v.Source)
		}
	}
	return t.Flush()
}
