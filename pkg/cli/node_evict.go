package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/machines"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func evict(c *cli.Context, cfg config.Config) error {
	m, err := machines.Evict(c.Context, cfg, c.Args().First())
	if err != nil {
		return err
	}
	claims, err := claimsOn(c.Context, cfg, m.Name)
	_, err = fmt.Fprint(c.App.Writer, eviction{machine: m, claims: claims, claimsErr: err})
	return err
}

// claimsOn returns the claims whose volumes are on a node.
func claimsOn(ctx context.Context, cfg config.Config, node string) (claims []string, _ error) {
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	all, err := cluster.Volumes(ctx)
	for _, v := range all {
		if v.Node() == node && !v.Ephemeral() {
			claims = append(claims, v.Name())
		}
	}
	return claims, err
}

// eviction is the result of kelp node evict.
type eviction struct {
	machine   registry.Machine
	claims    []string // whose volumes are on the machine
	claimsErr error    // why they are unknown
}

// String says what has happened, and ends with the next command.
func (e eviction) String() string {
	lines := []string{fmt.Sprintf("Evicted %s: its certificates are no longer accepted.", e.machine.Name)}
	if revoke := revocationOf(e.machine.Token); revoke != "" {
		lines = append(lines, "It can join again while its token is valid. To prevent that: "+revoke)
	}
	if e.machine.Role == registry.Server {
		lines = append(lines, "If others can get its disk, they have all keys and Secrets of the cluster: follow the steps in kelp node evict --help.")
	} else {
		lines = append(lines, "If others can get its disk, change the Secrets that its pods have used.")
	}
	next := "kelp volume restore --lost"
	switch {
	case e.claimsErr != nil:
		lines = append(lines, fmt.Sprintf("Could not check whether it had volumes: %v.", e.claimsErr))
	case len(e.claims) > 0:
		lines = append(lines, fmt.Sprintf("Pods wait for the volumes that it had: %s.", strings.Join(e.claims, ", ")))
	default:
		next = "kelp status"
	}
	return fmt.Sprintf("%s\nNext: %s\n", strings.Join(lines, "\n"), next)
}

// revocationOf returns the command that revokes the token with an ID, or "" if the machine has used none.
func revocationOf(id string) string {
	switch id {
	case "":
		return ""
	case string(token.Server), string(token.Agent):
		return "kelp token rotate --role=" + id
	}
	return "kelp token delete " + id
}
