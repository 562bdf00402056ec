package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore"
)

func secretsEncryptCommand() *cli.Command {
	change := func(c secretsencryption.Change, usage, example string, aliases ...string) *cli.Command {
		return &cli.Command{
			Name: string(c), Aliases: aliases, Usage: usage,
			Description: `Run this on a server, as root. All servers apply the change without a restart, and continue if the
command is interrupted. To see the progress, run it again.

Examples:
  # ` + example + `
  kelp secrets-encrypt ` + string(c),
			Flags: withConfigFlags(noWaitFlag()), Action: func(ctx *cli.Context) error { return changeKeys(ctx, c) },
		}
	}
	return &cli.Command{
		Name:  "secrets-encrypt",
		Usage: "Manage the encryption of Secrets in the datastore",
		Subcommands: []*cli.Command{
			{
				Name: "status", Usage: "Show the encryption keys and the number of Secrets for each",
				Description: `Run this on a server, as root. Shows which servers have not loaded the newest keys, too.

Examples:
  # Show the encryption keys
  kelp secrets-encrypt status`,
				Flags: withConfigFlags(outputFlag("table", "json")), Action: showKeys,
			},
			change(secretsencryption.Rotate, "Create a new key and re-encrypt all Secrets", "Replace the encryption key", "rotate-keys"),
			change(secretsencryption.Reencrypt, "Re-encrypt Secrets that do not use the current key", "Re-encrypt old Secrets"),
			change(secretsencryption.Enable, "Encrypt Secrets with a new key", "Enable encryption after it was disabled"),
			change(secretsencryption.Disable, "Store Secrets in plain text; the keys are kept for old snapshots", "Disable encryption"),
		},
	}
}

// withKeys calls do with the cluster's state and a client of this server's datastore.
func withKeys(c *cli.Context, do func(*state.Store, *clientv3.Client) error) error {
	cfg, err := loadAsRoot(c)
	if err != nil {
		return err
	}
	if apiserver.UserManagesEncryption(cfg) {
		return errors.New("encryption-provider-config is set in args.apiServer: change the keys there")
	}
	client, err := datastore.New(cfg).Client()
	if err != nil {
		return err
	}
	defer client.Close()
	documents := state.Open(cfg)
	defer documents.Close()
	return explainTimeout(do(documents, client))
}

func keyStatus(ctx context.Context, documents *state.Store, client *clientv3.Client) (secretsencryption.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return secretsencryption.StatusOf(ctx, documents, client)
}

func showKeys(c *cli.Context) error {
	return withKeys(c, func(documents *state.Store, client *clientv3.Client) error {
		s, err := keyStatus(c.Context, documents, client)
		if err != nil {
			return err
		}
		if given(c, "output") == "json" {
			return printJSON(c.App.Writer, s)
		}
		return printKeys(c.App.Writer, s)
	})
}

func printKeys(w io.Writer, s secretsencryption.Status) error {
	use := "Secrets are not encrypted"
	if s.Write != "" {
		use = "Secrets are encrypted"
	}
	fmt.Fprintf(w, "%s; %s\n", use, s.Stage)
	if s.Problem != "" {
		fmt.Fprintf(w, "problem: %s\n", s.Problem)
	}
	if behind := s.Servers.Behind(); len(behind) > 0 {
		fmt.Fprintf(w, "not loaded yet, or not running: %s\n", strings.Join(behind, ", "))
	}
	t := newTable(w)
	fmt.Fprintln(t, "KEY\tAGE\tUSE\tSECRETS")
	for _, k := range s.Keys {
		use := "read"
		switch k.Name {
		case s.Write:
			use = "write"
		case s.Next:
			use = "next"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%d\n", k.Name, ageAt(time.Now(), k.Created), use, k.Secrets)
	}
	if s.Plain > 0 || s.Write == "" {
		fmt.Fprintf(t, "(none)\t\t\t%d\n", s.Plain)
	}
	if s.Foreign > 0 {
		fmt.Fprintf(t, "(unknown)\t\t\t%d\n", s.Foreign)
	}
	return t.Flush()
}

// changeKeys starts a change, or continues one that was interrupted, and reports its progress.
func changeKeys(c *cli.Context, change secretsencryption.Change) error {
	return withKeys(c, func(documents *state.Store, client *clientv3.Client) error {
		limited, cancel := context.WithTimeout(c.Context, requestTimeout)
		defer cancel()
		resumed, err := secretsencryption.Start(limited, documents, change)
		if err != nil {
			return err
		}
		if resumed {
			fmt.Fprintln(c.App.Writer, "continuing the previous change")
		}
		if c.Bool("no-wait") {
			return nil
		}
		return followKeys(c.Context, c.App.Writer, func(ctx context.Context) (secretsencryption.Status, error) { return keyStatus(ctx, documents, client) })
	})
}

// followKeys reports progress until the change is complete.
func followKeys(ctx context.Context, w io.Writer, status func(context.Context) (secretsencryption.Status, error)) error {
	return follow(ctx, w, "kelp secrets-encrypt status", func() (string, bool, error) {
		s, err := status(ctx)
		return rotationStep(s), s.Stage == secretsencryption.Idle, err
	})
}

func rotationStep(s secretsencryption.Status) string {
	left, all := s.Plain+s.Foreign, s.Plain+s.Foreign
	for _, k := range s.Keys {
		all += k.Secrets
		if s.Write != "" && k.Name != s.Write {
			left += k.Secrets
		}
	}
	if s.Write == "" {
		left = all - s.Plain
	}
	switch {
	case s.Problem != "":
		return fmt.Sprintf("%s: %s", s.Stage, s.Problem)
	case s.Stage == secretsencryption.Distributing:
		return "distributing key " + s.Next + " to all servers"
	case s.Stage == secretsencryption.Reencrypting:
		return fmt.Sprintf("re-encrypting Secrets: %d of %d", all-left, all)
	case s.Write == "":
		return fmt.Sprintf("done: %d Secrets are not encrypted", s.Plain)
	}
	return fmt.Sprintf("done: %d Secrets are encrypted with key %s", all-left, s.Write)
}
