package cli

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

// restartRules is the part of the help that kelp node restart and kelp node reboot share.
const restartRules = `Run this on a server, as root. kelp takes one node at a time: in the order of the names, or with
--all, servers first. It continues only while all servers and etcd members are healthy. It drains
each node before, and uncordons it afterwards. It stops at the first failure. The request continues
if you interrupt the command.

`

func nodeRestartCommand() *cli.Command {
	return &cli.Command{
		Name: "restart", Usage: "Restart kelp on nodes, one after another", ArgsUsage: "[NAME...]",
		Description: restartRules + `Examples:
  # Restart kelp on all nodes
  kelp node restart --all

  # Apply changed settings, and keep the pods running
  kelp node restart --all --if-required --no-drain`,
		Flags:  restartFlags("Skip nodes without changed settings that need a restart"),
		Action: func(c *cli.Context) error { return restartNodes(c, apis.Restart) },
	}
}

func nodeRebootCommand() *cli.Command {
	return &cli.Command{
		Name: "reboot", Usage: "Reboot the machines of nodes, one after another", ArgsUsage: "[NAME...]",
		Description: restartRules + `Examples:
  # Reboot the machines whose updates need it
  kelp node reboot --all --if-required --check-applications

  # Reboot two machines
  kelp node reboot worker-1 worker-2`,
		Flags:  restartFlags("Skip nodes without the file /run/reboot-required or /run/reboot-needed"),
		Action: func(c *cli.Context) error { return restartNodes(c, apis.Reboot) },
	}
}

func restartFlags(ifRequired string) []cli.Flag {
	return withConfigFlags(
		&cli.BoolFlag{Name: "all", Usage: "Select all nodes", DisableDefaultText: true},
		&cli.BoolFlag{Name: "if-required", Usage: ifRequired, DisableDefaultText: true},
		&cli.BoolFlag{Name: "no-drain", Usage: "Do not cordon the nodes or evict their pods", DisableDefaultText: true},
		&cli.BoolFlag{Name: "no-wait", Usage: "Return when the request is created", DisableDefaultText: true},
		checkApplicationsFlag("Wait for the applications after each node, and stop if one fails"),
		durationFlag("drain-timeout", cluster.DefaultDrainTimeout, "Fail if a node is not drained after this `DURATION`"),
		durationFlag("timeout", cluster.DefaultRestartTimeout, "Fail if a node or etcd is not ready after this `DURATION`"),
	)
}

// restartSpec returns the request of a command line.
func restartSpec(c *cli.Context, action apis.Action) (apis.UpgradeSpec, error) {
	switch {
	case c.Bool("all") == (c.NArg() > 0):
		return apis.UpgradeSpec{}, hint.Wrap(fmt.Errorf("kelp node %s takes either names of nodes or --all", c.Command.Name), "kelp node list shows the names")
	case c.Duration("timeout") <= 0 || c.Duration("drain-timeout") <= 0:
		return apis.UpgradeSpec{}, errors.New("--timeout and --drain-timeout must be greater than 0")
	}
	return apis.UpgradeSpec{
		Action: action, Nodes: c.Args().Slice(), IfRequired: c.Bool("if-required"), CheckApplications: c.Bool("check-applications"),
		Drain: !c.Bool("no-drain"), Timeout: c.Duration("timeout").String(), DrainTimeout: c.Duration("drain-timeout").String(),
	}, nil
}

func restartNodes(c *cli.Context, action apis.Action) error {
	spec, err := restartSpec(c, action)
	if err != nil {
		return err
	}
	cfg, err := loadAsRoot(c)
	if err != nil {
		return err
	}
	ctx, cancel := untilInterrupt(c)
	defer cancel()
	created, err := cluster.CreateRestart(ctx, cfg, spec, func(note string) { fmt.Fprintln(c.App.ErrWriter, "note: "+note) })
	if err != nil {
		return err
	}
	show := progressTo(c.App.Writer)
	show.Step("created request " + created.Name + "; cancel it with: kelp kubectl delete upgrade " + created.Name)
	if c.Bool("no-wait") {
		return nil
	}
	done, err := cluster.Wait(ctx, cfg, created, show)
	if err == nil {
		show.Step(cluster.Summary(done.Status, spec))
	}
	return err
}
