package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

func tokenCommand() *cli.Command {
	role := &cli.StringFlag{Name: "role", Value: string(token.Agent), Usage: "Let machines join as `ROLE`: server or agent"}
	return &cli.Command{
		Name:        "token",
		Usage:       "Create, list, rotate and revoke join tokens",
		Description: "Run these commands on a server, as root. The Kubernetes API gives no access to tokens.",
		Subcommands: []*cli.Command{
			{
				Name: "create", Usage: "Create a join token and print it", ArgsUsage: "[-- FLAG...]",
				Description: `The token is shown only once. With -o cloud-init, it is part of user data that installs kelp on a
new machine and joins it, with the flags after --.

Examples:
  # Create a token for agents that expires after 24 hours
  kelp token create

  # Create a token for one server that expires after a week
  kelp token create --role server --once --ttl 7d

  # Create a token for a machine that was reinstalled and keeps its name
  kelp token create --for worker-2

  # Print user data for the machines of an auto-scaling group
  kelp token create --ephemeral --ttl 0 -o cloud-init -- --node-label=pool=workers`,
				Flags: withConfigFlags(role,
					durationFlag("ttl", 24*time.Hour, "Expire the token after `DURATION`, such as 12h or 7d; 0 for never"),
					&cli.BoolFlag{Name: "once", Usage: "Allow only one machine to join with the token", DisableDefaultText: true},
					&cli.StringFlag{Name: "for", Usage: "Let only the machine with this node `NAME` join; it can be a reinstalled one"},
					&cli.StringFlag{Name: "description", Usage: "Show this `TEXT` in kelp token list"},
					&cli.BoolFlag{Name: "ephemeral", Usage: "Remove the token's agents after five minutes without contact, unless they have volumes", DisableDefaultText: true},
					outputFlag("token", cloudInit),
					&ownFlag{&cli.StringFlag{Name: "server", Aliases: []string{"s"}, Usage: "Let the user data join the API server at `ADDRESS`, such as that of a load balancer"}},
					&cli.StringFlag{Name: "install-url", Usage: "Let the user data install kelp from `URL` instead of from the server"},
				),
				Action: createToken,
			},
			{
				Name: "list", Aliases: []string{"ls"}, Usage: "List the join tokens, without their secrets",
				Description: `Examples:
  # List the join tokens
  kelp token list

  # Print only their IDs
  kelp token list -o name`,
				Flags: withConfigFlags(listFlag()), Action: listTokens,
			},
			{
				Name: "delete", Aliases: []string{"rm"}, Usage: "Revoke join tokens", ArgsUsage: "ID...",
				Description: `Machines that joined with the token are not affected. The IDs of the default tokens are agent and
server. To create a deleted default token again, run "kelp token rotate".

Examples:
  # Let agents join only with tokens that you create
  kelp token delete agent`,
				Flags:  withConfigFlags(),
				Action: takesSome("IDs", "kelp token list shows them", deleteTokens),
			},
			{
				Name: "rotate", Usage: "Replace a default join token",
				Description: `Servers reject the old token at once. The new one is written to the same file on all servers.

Examples:
  # Replace the server token
  kelp token rotate --role server`,
				Flags: withConfigFlags(role,
					durationFlag("ttl", 0, "Expire the new token after `DURATION`, such as 12h or 7d; 0 for never")),
				Action: rotateToken,
			},
		},
	}
}

func createToken(c *cli.Context) error {
	r := token.Record{Once: c.Bool("once"), Node: c.String("for"), Description: c.String("description"), Ephemeral: c.Bool("ephemeral")}
	data, err := userDataOf(c)
	if err != nil {
		return err
	}
	if r.Role, err = roleOf(given(c, "role")); err != nil {
		return err
	}
	if r.Ephemeral && r.Role != token.Agent {
		return errors.New("only agents can be ephemeral: kelp never removes a server by itself")
	}
	ttl, err := ttlOf(c)
	if err != nil {
		return err
	}
	if ttl > 0 {
		r.Expires = time.Now().Add(ttl).UTC().Truncate(time.Second)
	}
	return withTokens(c, func(ctx context.Context, s tokenStore) error {
		if data != nil {
			if err := findServer(data, s.cfg, c.String("server")); err != nil {
				return err
			}
		}
		t, err := s.Create(ctx, r)
		if err != nil {
			return err
		}
		if data != nil {
			return printUserData(c, *data, t, r.Expires)
		}
		_, err = fmt.Fprintln(c.App.Writer, t.Text())
		return err
	})
}

func roleOf(text string) (token.Role, error) {
	switch r := token.Role(text); r {
	case token.Server, token.Agent:
		return r, nil
	}
	return "", fmt.Errorf("role %q is not one of server, agent", text)
}

func ttlOf(c *cli.Context) (time.Duration, error) {
	ttl := c.Duration("ttl")
	if ttl < 0 {
		return 0, errors.New("--ttl must not be negative")
	}
	return ttl, nil
}

// tokenStore has the tokens of this server's cluster.
type tokenStore struct {
	*token.Store
	cfg       config.Config
	documents *state.Store
}

func withTokens(c *cli.Context, do func(context.Context, tokenStore) error) error {
	return withState(c, func(ctx context.Context, cfg config.Config, documents *state.Store) error {
		return do(ctx, tokenStore{token.NewStore(cfg, documents), cfg, documents})
	})
}

func listTokens(c *cli.Context) error {
	return withTokens(c, func(ctx context.Context, s tokenStore) error {
		records, err := s.List(ctx)
		if err != nil {
			return err
		}
		return tokenListing(time.Now()).print(c.App.Writer, given(c, "output"), records)
	})
}

func tokenListing(now time.Time) listing[token.Record] {
	return listing[token.Record]{
		columns: []string{"ID", "ROLE", "AGE", "EXPIRES", "USES", "FOR", "DESCRIPTION"},
		row: func(r token.Record) []string {
			return []string{r.ID, string(r.Role), ageAt(now, r.Created), expiry(r, now), uses(r), cmp.Or(r.Node, "any"), r.Description}
		},
		name: func(r token.Record) string { return r.ID },
	}
}

func expiry(r token.Record, now time.Time) string {
	switch {
	case r.Expires.IsZero():
		return "never"
	case now.After(r.Expires):
		return "expired"
	}
	return "in " + r.Expires.Sub(now).Round(time.Minute).String()
}

func uses(r token.Record) string {
	switch {
	case !r.Once:
		return "any"
	case r.Used.IsZero():
		return strconv.Itoa(1)
	}
	return "used"
}

func deleteTokens(c *cli.Context) error {
	return withTokens(c, func(ctx context.Context, s tokenStore) error {
		for _, id := range c.Args().Slice() {
			if err := s.delete(ctx, id); err != nil {
				return err
			}
			fmt.Fprintf(c.App.Writer, "deleted token %s\n", id)
		}
		return nil
	})
}

// delete deletes a token by its ID or its full text.
func (s tokenStore) delete(ctx context.Context, id string) error {
	if t, err := token.Parse(id); err == nil && t.ID != "" {
		id = t.ID
	}
	if id == string(token.Server) && s.opensKeys() {
		return errNeeded
	}
	err := s.Delete(ctx, id)
	if errors.Is(err, token.ErrNotFound) {
		return hint.Wrap(fmt.Errorf("token %.20q not found", id), "kelp token list shows the IDs")
	}
	return err
}

// errNeeded is returned if the server token can neither be deleted nor expire.
var errNeeded = hint.New("with an external datastore, new servers need the server token to decrypt the cluster's keys: it cannot be deleted or expire", "kelp token rotate --role=server replaces it")

// opensKeys reports whether servers decrypt the cluster's keys with the server token.
func (s tokenStore) opensKeys() bool { return datastore.Kind(s.cfg) == config.DatastoreExternal }

// saveTokenNote follows a rotation of the server token, which encrypts the keys in snapshots.
const saveTokenNote = "note: a token that you have saved does not open snapshots from now on. Save the new one outside the cluster, " +
	"and keep the old one for the snapshots that exist outside a bucket."

func rotateToken(c *cli.Context) error {
	role, err := roleOf(given(c, "role"))
	if err != nil {
		return err
	}
	ttl, err := ttlOf(c)
	if err != nil {
		return err
	}
	return withTokens(c, func(ctx context.Context, s tokenStore) error {
		reseal := role == token.Server && s.opensKeys()
		if reseal && ttl > 0 {
			return errNeeded
		}
		path, err := s.Rotate(ctx, role, ttl)
		if err != nil {
			return err
		}
		if reseal {
			if err := bundle.Reseal(ctx, s.cfg, s.documents); err != nil {
				return fmt.Errorf("the token was rotated, but new servers cannot decrypt the cluster's keys with it: %w; run this again", err)
			}
		}
		if role == token.Server {
			fmt.Fprintln(c.App.ErrWriter, saveTokenNote)
		}
		_, err = fmt.Fprintf(c.App.Writer, "the new %s token is in %s\n", role, path)
		return err
	})
}
