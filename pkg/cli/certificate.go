package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/role"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
)

func certificateCommand() *cli.Command {
	return &cli.Command{
		Name:    "certificate",
		Aliases: []string{"certs"},
		Usage:   "List, check and rotate certificates and CAs",
		Subcommands: []*cli.Command{
			{
				Name: "list", Aliases: []string{"ls"}, Usage: "List this machine's certificates and when they expire",
				Description: `"kelp ingress list" shows the certificates of sites.

Examples:
  # List all certificates
  kelp certificate list

  # List all certificates as JSON
  kelp certificate list -o json`,
				Flags: withConfigFlags(listFlag()), Action: loading(loadAsRoot, listCertificates),
			},
			{
				Name: "check", Usage: "List certificates that must be renewed",
				Description: `kelp renews certificates while it runs, when less than a third of their validity remains.
Exits with status 0 if all certificates are valid, and 3 if some must be renewed.

Examples:
  # Check the certificates
  kelp certificate check`,
				Flags: withConfigFlags(listFlag()), Action: loading(loadAsRoot, checkCertificates),
			},
			{
				Name: "rotate", Usage: "Issue certificates again, with new keys", ArgsUsage: "[NAME...]",
				Description: `Without a name, issues all certificates except the CAs. A running kelp reloads them without a
restart. Backups of the old ones are kept in the data directory.

Examples:
  # Rotate all certificates
  kelp certificate rotate

  # Rotate the serving certificate of the API server
  kelp certificate rotate apiserver`,
				Flags: withConfigFlags(), Action: loading(loadAsRoot, rotateCertificates),
			},
			rotateCACommand(),
		},
	}
}

func listCertificates(c *cli.Context, cfg config.Config) error {
	list, err := pki.List(cfg)
	if err != nil {
		return err
	}
	return certificateListing.print(c.App.Writer, given(c, "output"), list)
}

func checkCertificates(c *cli.Context, cfg config.Config) error {
	list, err := pki.List(cfg)
	if err != nil {
		return err
	}
	due := slices.DeleteFunc(list, func(s pki.Status) bool { return s.Due == "" })
	if format := given(c, "output"); len(due) == 0 && isTable(format) {
		_, err := fmt.Fprintln(c.App.Writer, "all certificates are valid")
		return err
	}
	if err := certificateListing.print(c.App.Writer, given(c, "output"), due); err != nil {
		return err
	}
	if len(due) > 0 {
		return hint.Wrap(quiet{errors.New("some certificates must be renewed"), notReady}, "kelp certificate rotate")
	}
	return nil
}

// loadAsRoot returns the configuration for a command that reads or writes keys. It returns an error
// if the user is not root.
func loadAsRoot(c *cli.Context) (config.Config, error) {
	cfg, err := runningConfig(c)
	if err == nil && os.Geteuid() != 0 {
		err = errNotRoot
	}
	return cfg, cmp.Or(formats.CheckMigrated(cfg.Paths()), err)
}

var certificateListing = listing[pki.Status]{
	columns: []string{"NAME", "CA", "USAGE", "EXPIRES", "DAYS LEFT", "STATE"},
	wide:    []string{"SUBJECT", "FILE"},
	row: func(s pki.Status) []string {
		expires, days, state := "-", "-", cmp.Or(s.Due, "valid")
		if !s.NotAfter.IsZero() {
			expires, days = s.NotAfter.UTC().Format(time.DateOnly), fmt.Sprint(s.DaysLeft)
		}
		return []string{s.Name, orDash(s.Signer), string(s.Usage), expires, days, state, s.Subject, s.File}
	},
	name: func(s pki.Status) string { return s.Name },
}

func rotateCertificates(c *cli.Context, cfg config.Config) error {
	if role.Of(cfg) == role.Agent {
		return hint.New("this machine is an agent, which gets its certificates from the servers", "run kelp certificate rotate on a server")
	}
	backup, issued, err := pki.New(cfg).Rotate(c.Context, c.Args().Slice()...)
	if err != nil {
		return err
	}
	t := newTable(c.App.Writer)
	fmt.Fprintln(t, "ISSUED\tRELOADED BY")
	for _, e := range issued {
		fmt.Fprintf(t, "%s\t%s\n", e.Name, e.Reload)
	}
	fmt.Fprintf(t, "\nBackups of the old certificates are in %s.\n", backup)
	return t.Flush()
}
