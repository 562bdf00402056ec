package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/node/firewall"
)

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "Check whether this machine can run kelp",
		Description: `Checks ports, the kernel, cgroups, the data directory, certificates, memory and the clock, and warns
about slow disks, firewalls and conflicting software. Changes nothing. Exits with status 0 if kelp
can run, and 1 if not.

Examples:
  # Check whether this machine can be a server
  kelp check

  # Check whether this machine can be an agent
  kelp check --agent`,
		Flags:  withConfigFlags(&cli.BoolFlag{Name: "agent", Usage: "Check the requirements of an agent", DisableDefaultText: true}, outputFlag("table", "json")),
		Action: check,
	}
}

func check(c *cli.Context) error {
	cfg, _, err := LoadConfig(c)
	if err != nil {
		return err
	}
	role := preflight.Server
	if c.Bool("agent") {
		role = preflight.Agent
	}
	report := preflight.Inspect(cfg, role, firewall.ReadOnce(c.Context))
	report.Findings = withRoleChange(c.Context, cfg, c.Bool("agent"), report.Findings)
	report.Findings = append(report.Findings, checkIdentity(cfg, role)...)
	if given(c, "output") == "json" {
		err = printJSON(c.App.Writer, report.Output())
	} else {
		err = printReport(c.App.Writer, report)
	}
	if err != nil {
		return fmt.Errorf("print report: %w", err)
	}
	if report.Err() != nil {
		return quiet{errors.New("kelp cannot run on this machine yet"), 1}
	}
	return nil
}

// checkIdentity reports a data directory that a start would reject.
func checkIdentity(cfg config.Config, role preflight.Role) []preflight.Finding {
	var mismatch *identity.MismatchError
	if !errors.As(identity.Check(identityOf(cfg, role == preflight.Agent)), &mismatch) {
		return nil
	}
	return []preflight.Finding{{Level: preflight.Error, Subject: "identity", Text: mismatch.Error(), Next: []string{mismatch.Hint()}}}
}

func printReport(w io.Writer, report preflight.Report) error {
	t := newTable(w)
	for _, f := range report.Output().Findings {
		fmt.Fprintf(t, "%s\t%s\t%s\n", f.Level, f.Check, f.Text)
		if f.Fix != "" {
			fmt.Fprintf(t, "\t\t→ %s\n", f.Fix)
		}
	}
	if command := report.Command(); command != "" {
		fmt.Fprintf(t, "Run as root: %s\n", command)
	}
	return t.Flush()
}
