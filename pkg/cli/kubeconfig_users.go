package cli

import (
	"context"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/users"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/pki"
)

// recordTimeout is short, because a kubeconfig is also printed while kelp is stopped.
const recordTimeout = 5 * time.Second

func kubeconfigSubcommands() []*cli.Command {
	return []*cli.Command{
		{
			Name: "list", Aliases: []string{"ls"}, Usage: "List the certificates of printed kubeconfigs, and when they expire",
			Description: `Examples:
  # List the certificates that have not expired
  kelp kubeconfig list`,
			Flags: withConfigFlags(listFlag()), Action: listKubeconfigs,
		},
		{
			Name: "revoke", Usage: "Reject all certificates that users have now", ArgsUsage: "USER...",
			Description: `All servers reject the certificates within seconds, and close their connections. That includes
certificates that are not in the list. A kubeconfig that you print afterwards works.

Examples:
  # Take the access of a user away
  kelp kubeconfig revoke alice

  # Revoke all kubeconfigs of the administrator; each server replaces its own
  kelp kubeconfig revoke system:admin`,
			Flags: withConfigFlags(), Action: takesSome("users", "kelp kubeconfig list shows them", revokeUsers),
		},
	}
}

// exportAndRecord returns a new kubeconfig, also if its certificate cannot be recorded. It can still be revoked.
func exportAndRecord(c *cli.Context, cfg config.Config, export pki.Export) ([]byte, error) {
	var issued *x509.Certificate
	export.Issued = func(certificate *x509.Certificate) { issued = certificate }
	text, err := pki.New(cfg).Export(export)
	if err != nil {
		return nil, err
	}
	documents := state.Open(cfg)
	defer documents.Close()
	ctx, cancel := context.WithTimeout(c.Context, recordTimeout)
	defer cancel()
	if err := users.Record(ctx, documents, issued); err != nil {
		fmt.Fprintf(c.App.ErrWriter, "kelp kubeconfig list will not show this certificate: %v\n", explainTimeout(err))
		export.Exact = true // without a record, only its date shows that it is newer than a revocation
		return pki.New(cfg).Export(export)
	}
	return text, nil
}

func listKubeconfigs(c *cli.Context) error {
	return withState(c, func(ctx context.Context, _ config.Config, documents *state.Store) error {
		list, err := users.List(ctx, documents)
		if err != nil {
			return err
		}
		return kubeconfigListing.print(c.App.Writer, given(c, "output"), list)
	})
}

var kubeconfigListing = listing[users.Certificate]{
	columns: []string{"USER", "GROUPS", "ISSUED", "EXPIRES", "STATE"},
	row: func(c users.Certificate) []string {
		state := "valid"
		if c.Revoked {
			state = "revoked"
		}
		return []string{
			printable.Line(c.User), orDash(printable.Line(strings.Join(c.Groups, ","))),
			c.Issued.UTC().Format(time.RFC3339), c.Expires.UTC().Format(time.RFC3339), state,
		}
	},
	name: func(c users.Certificate) string { return c.User },
}

func revokeUsers(c *cli.Context) error {
	names := c.Args().Slice()
	for _, user := range names {
		if err := users.CheckName(user); err != nil {
			return err
		}
	}
	return withState(c, func(ctx context.Context, cfg config.Config, documents *state.Store) error {
		for _, user := range names {
			listed, err := users.Revoke(ctx, documents, user)
			if err != nil {
				return err
			}
			fmt.Fprintf(c.App.Writer, "revoked all certificates of %s, of which the list had %d\n", printable.Line(user), listed)
			switch user {
			case pki.Admin: // the name of the user in a kubeconfig
				fmt.Fprintf(c.App.Writer, "the administrator is the user %s, whose certificates still work\n", pki.AdminUser)
			case pki.AdminUser:
				if err := awaitNewAdmin(ctx, cfg, documents); err != nil {
					return fmt.Errorf("wait for kelp to replace %s: %w", cfg.Kubeconfig.Path, err)
				}
				fmt.Fprintf(c.App.Writer, "%s has a new certificate; for other machines, run kelp kubeconfig again\n", cfg.Kubeconfig.Path)
			}
		}
		return nil
	})
}

func awaitNewAdmin(ctx context.Context, cfg config.Config, documents *state.Store) error {
	return poll.Forever(ctx, func(ctx context.Context) error {
		current, err := pki.New(cfg).Certificate(pki.Admin)
		if err != nil {
			return err
		}
		return users.Check(ctx, documents, current)
	})
}
