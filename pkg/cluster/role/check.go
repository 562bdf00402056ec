package role

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// askTimeout is how long a check waits for a server.
const askTimeout = 30 * time.Second

// Check returns an error if this machine, which has another role, cannot become want. It asks the
// servers of the cluster and changes nothing.
func Check(ctx context.Context, cfg config.Config, want Role) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := checkLeft(ctx, cfg); err != nil {
		return err
	}
	if err := CheckToken(cfg, want); err != nil {
		return err
	}
	member, err := join.NewMember(cfg)
	if err != nil {
		return err
	}
	cluster, err := member.TryToken(ctx, token.Role(want))
	if err != nil {
		return fmt.Errorf("verify the %s token: %w", want, err)
	}
	if want != Server {
		return nil
	}
	if cfg, err = cfg.WithClusterSettings(cluster.Settings, nil); err != nil {
		return err
	}
	if cfg.Datastore.Kind == config.DatastoreSQLite {
		return hint.New("the cluster is configured to use SQLite, which supports only a single server", "set datastore.kind to auto on its server")
	}
	return datastore.Check(cfg)
}

// CheckToken returns an error unless the configured token fits this cluster and the role want. A
// server that has left with its Node needs none.
func CheckToken(cfg config.Config, want Role) error {
	t, configured, err := token.FromConfig(cfg)
	if err != nil {
		return err
	}
	create := "kelp token create --role=" + string(want) + " on a server prints one"
	if t.Hash != "" {
		same, err := pki.IsClusterHash(cfg.Paths(), t.Hash)
		if err != nil {
			return err
		}
		if !same {
			return hint.New("the token is for another cluster than the one that this machine belongs to", "use a token of this cluster: "+create)
		}
	}
	switch {
	case want == Server && (!configured || t.Role == token.Agent):
		return hint.New("this machine is an agent, and needs a server token to become a server", "configure a server token: "+create)
	case want == Agent && configured && (t.Role == token.Server || isServerSecret(cfg.Paths(), t)):
		return hint.New("the configured token is a server token, which must not stay on an agent", "replace it with an agent token: "+create)
	}
	return nil
}

// isServerSecret reports whether a token has the secret of the default server token.
func isServerSecret(paths config.Paths, t token.Token) bool {
	text, _ := os.ReadFile(paths.TokenFile) // an interrupted change may have deleted it
	own, err := token.Parse(string(text))
	return err == nil && own.Matches(t)
}

// checkLeft returns an error if this machine is a server that still belongs to its cluster. A server
// that was down when it was evicted does not know that.
func checkLeft(ctx context.Context, cfg config.Config) error {
	if Of(cfg) != Server {
		return nil
	}
	cfg.Token, cfg.TokenFile = "", ""
	if member, err := join.NewMember(cfg); err == nil && member.Evicted(ctx) {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return ctx.Err()
	}
	advice := "to make it an agent, first run kelp server leave --keep-node on it; the only server of a cluster cannot become one"
	if datastore.Kind(cfg) == config.DatastoreExternal {
		advice = "to make it an agent, stop it and run kelp node evict with its name on another server"
	}
	return hint.New("this machine is a server that has not left its cluster, with its data in "+cfg.DataDir, advice)
}
