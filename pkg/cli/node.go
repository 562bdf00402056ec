package cli

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/status"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func nodeCommand() *cli.Command {
	return &cli.Command{
		Name:  "node",
		Usage: "List, restart and reboot nodes, declare them lost, and evict machines",
		Subcommands: []*cli.Command{{
			Name: "list", Aliases: []string{"ls"}, Usage: "List the nodes and their state",
			Description: `Also lists servers without a Node and etcd members that have not started.

Examples:
  # List the nodes
  kelp node list

  # Print only their names
  kelp node list -o name`,
			Flags: withConfigFlags(listFlag()), Action: listNodes,
		}, {
			Name:      "evict",
			Usage:     "Revoke the access of a lost or stolen machine",
			ArgsUsage: "NAME",
			Description: `Run this on a server, as root. All servers reject the machine's certificates at once and close its
connections. Its Node and pods are deleted, and another machine can use its name. To join again, the
machine needs a token.

A server has all keys and Secrets of the cluster. If others can get its disk, block its access to
the network, run these commands in this order, and then change all Secrets:
  kelp token rotate --role=server
  kelp token rotate --role=agent
  kelp certificate rotate-ca
  kelp certificate rotate-ca --distrust-old    # an hour later; the old keys work until then
  kelp secrets-encrypt rotate

Examples:
  # Evict a stolen machine
  kelp node evict worker-2

  # Delete only the Node of a machine that still runs
  kelp kubectl delete node worker-2`,
			Flags:  withConfigFlags(),
			Action: takesOne("name", "kelp node list shows them", loading(loadAsRoot, evict)),
		}, nodeLostCommand(), nodeRestartCommand(), nodeRebootCommand(), reinstallCommand()},
	}
}

var nodeListing = listing[status.Node]{
	columns: []string{"NAME", "ROLE", "STATE", "VERSION", "ADDRESS"},
	wide:    []string{"ETCD"},
	row: func(n status.Node) []string {
		role := registry.Agent
		if n.Server {
			role = registry.Server
		}
		return []string{n.Name, string(role), n.State, orDash(n.Version), orDash(n.Address), orDash(n.Etcd)}
	},
	name: func(n status.Node) string { return n.Name },
}

func listNodes(c *cli.Context) error {
	cluster, err := clusterNodes(c)
	if err != nil {
		return err
	}
	if cluster.Problem != "" { // the list is incomplete
		fmt.Fprintln(c.App.ErrWriter, "note: "+cluster.Problem)
	}
	return nodeListing.print(c.App.Writer, given(c, "output"), cluster.Nodes)
}

// clusterNodes returns the summary of the cluster. It returns an error if that has no nodes.
func clusterNodes(c *cli.Context) (status.Cluster, error) {
	cfg, err := loadAsRoot(c)
	if err != nil {
		return status.Cluster{}, err
	}
	cluster := status.GetNodes(c.Context, cfg)
	if len(cluster.Nodes) == 0 {
		return cluster, hint.Wrap(fmt.Errorf("list nodes: %s", cmp.Or(cluster.Problem, "there are none")), "kelp status shows whether kelp runs")
	}
	return cluster, nil
}
