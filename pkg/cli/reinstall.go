package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/cluster/identity"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// reinstallCommand is for install.sh, which replaces its file of settings at each run.
func reinstallCommand() *cli.Command {
	return &cli.Command{
		Name: "reinstall", Hidden: true, Usage: "Prepare a file of settings to replace another one", ArgsUsage: "OLD NEW [TOKENFILE]",
		Description: `Adds the settings of OLD that can never change to NEW. Fails if NEW or the token contradict the
cluster that this machine belongs to, if the service would not run with the settings of NEW, or if
they ask for a change of the role that is not possible.

Examples:
  # Keep the data directory in a new file
  kelp node reinstall /etc/kelp/config.yaml.d/00-install.yaml new.yaml`,
		Flags:  []cli.Flag{&cli.BoolFlag{Name: "agent", Usage: "Check the settings for an agent", DisableDefaultText: true}},
		Action: reinstall,
	}
}

func reinstall(c *cli.Context) error {
	if c.NArg() != 2 && c.NArg() != 3 {
		return errors.New("kelp node reinstall takes the old file, the new file and optionally a file with a token")
	}
	if names := config.UnknownVariables(os.Environ()); len(names) > 0 {
		return hint.Wrap(fmt.Errorf("not a setting, and without effect on the service: %s", strings.Join(names, ", ")), "unset it; kelp server --help lists the settings")
	}
	oldFile, newFile, tokenFile := c.Args().Get(0), c.Args().Get(1), c.Args().Get(2)
	old, oldOrigins, _ := config.Load(config.LoadOptions{File: oldFile}) // what is missing or invalid is not in effect
	next, origins, err := config.Load(config.LoadOptions{File: newFile})
	if err != nil {
		return err
	}
	record, err := identity.Read(next.Paths())
	if err != nil {
		return err
	}
	last, lastOrigins, lastErr := lastConfig(old)
	var kept []string
	if lastErr == nil || record.DataDir != "" { // kelp was ready on this machine
		next, kept = next.KeepFixed(origins, old, oldOrigins)
		if err := checkDataDir(next, origins, c.Bool("agent")); err != nil {
			return err
		}
	}
	text, err := next.ExplicitYAML(origins)
	if err != nil {
		return err
	}
	service := serviceOptions(map[bool]string{false: "kelp", true: "kelp-agent"}[c.Bool("agent")], config.Text{Name: oldFile, Data: text})
	err = checkInEffect(service)
	if lastErr == nil {
		err = errors.Join(checkFixedSettings(last, lastOrigins, next, origins), checkSameCluster(c.Context, last, next, tokenFile), err)
	}
	var changes bool
	if err == nil {
		changes, err = checkRoleChange(c.Context, service, tokenFile, c.Bool("agent"))
	}
	if moved := origins["dataDir"].File != "" && next.DataDir != last.DataDir; err == nil && lastErr == nil && !moved && !changes {
		err = checkAccepted(c.Context, service, tokenFile)
	}
	if err != nil {
		return err
	}
	for _, path := range kept {
		fmt.Fprintf(c.App.ErrWriter, "note: keeping %s, which cannot be changed\n", path)
	}
	return atomicfile.Write(newFile, text, 0o600)
}

// checkDataDir returns an error if the settings name a data directory that a start would reject.
func checkDataDir(next config.Config, origins config.Origins, isAgent bool) error {
	if _, set := origins["dataDir"]; !set {
		return nil
	}
	return identity.Check(identityOf(next, isAgent))
}

var uninstallHint = "to delete that cluster's data and volumes on this machine, run " + packaging.RemoveCommand() + "; then install again"

// checkFixedSettings returns an error for each setting that next sets and that can never change.
func checkFixedSettings(last config.Config, lastOrigins config.Origins, next config.Config, origins config.Origins) error {
	next.Node.Name = strings.ToLower(next.Node.Name)
	var problems []error
	for _, c := range config.Diff(last, lastOrigins, next, origins) {
		moved := c.Setting == "dataDir" && atomicfile.Exists(next.Paths().LastConfig)
		if _, set := origins[c.Setting]; set && c.TakesEffect == config.Never && !moved {
			problems = append(problems, fmt.Errorf("%s cannot be changed from %q to %q", c.Setting, c.Old, c.New))
		}
	}
	return errors.Join(problems...)
}

// checkSameCluster returns an error if next asks to join another cluster. A machine that belongs to
// one does not join again.
func checkSameCluster(ctx context.Context, last, next config.Config, tokenFile string) error {
	// An agent that has missed a rotation of the CAs needs a token with an unknown one.
	if next.Server == "" || next.Server == last.Server && !datastore.HasCluster(last) {
		return nil
	}
	known, _, err := membership.Read(last.Paths())
	if err != nil {
		return err
	}
	other := next.Server != last.Server && datastore.HasData(last) && !known.Joined() && len(known.Servers) == 0
	next.TokenFile = cmp.Or(tokenFile, next.TokenFile)
	if t, _, err := token.FromConfig(next); err == nil && t.Hash != "" && (next.Server != last.Server || tokenFile != "" && !sameContent(tokenFile, last.TokenFile)) {
		same, err := pki.IsClusterHash(last.Paths(), t.Hash)
		other = other || err == nil && !same
	}
	if !other && !isOtherCluster(ctx, last.Paths(), next.Server) {
		return nil
	}
	return hint.Wrap(
		fmt.Errorf("cannot join %s: this machine already belongs to a cluster of its own, with its data in %s", next.Server, last.DataDir),
		uninstallHint,
	)
}

// sameContent reports whether two files exist and are equal.
func sameContent(a, b string) bool {
	one, errA := os.ReadFile(a)
	other, errB := os.ReadFile(b)
	return errA == nil && errB == nil && bytes.Equal(one, other)
}
