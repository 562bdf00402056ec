package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

func configClusterCommand() *cli.Command {
	return &cli.Command{
		Name: "cluster", Usage: "Change cluster settings after the server that created the cluster was removed", ArgsUsage: "SETTING=VALUE...",
		Description: `Run this on any other server, as root. All servers and agents apply the change. While the server
that created the cluster exists, change its configuration file instead.
For a secret URL of alerts, the value - reads it from standard input. That works on each server.

Examples:
  # Keep ten scheduled snapshots
  kelp config cluster snapshots.retain=10

  # Send alerts to the URL in a file
  kelp config cluster alerts.webhook=- < url.txt`,
		Flags:  withConfigFlags(),
		Action: takesSome("settings", "kelp config cluster snapshots.retain=10", changeClusterSettings),
	}
}

func changeClusterSettings(c *cli.Context) error {
	changes := map[string][]string{}
	for _, arg := range c.Args().Slice() {
		path, value, err := clusterSetting(arg)
		if settings.IsSharedSecret(path) && slices.Equal(value, []string{"-"}) {
			if _, err := fmt.Fscan(c.App.Reader, &value[0]); err != nil {
				return fmt.Errorf("read %s from standard input: %w", path, err)
			}
		}
		if err != nil {
			return err
		}
		changes[path] = value
	}
	return withState(c, func(ctx context.Context, cfg config.Config, documents *state.Store) error {
		if err := settings.Change(ctx, cfg, documents, changes); err != nil {
			return err
		}
		_, err := fmt.Fprintln(c.App.Writer, "changed the cluster's settings")
		return err
	})
}

// clusterSetting parses SETTING=VALUE. An empty value unsets the setting.
func clusterSetting(arg string) (path string, value []string, err error) {
	path, text, ok := strings.Cut(arg, "=")
	if strings.Contains(path, "://") { // it may be a secret
		return "", nil, errors.New("a URL is not of the form SETTING=VALUE")
	}
	if !ok {
		return "", nil, fmt.Errorf("%q is not of the form SETTING=VALUE", arg)
	}
	var known []string
	for _, f := range config.Fields() {
		switch {
		case f.Scope != "cluster", f.Secret && !settings.IsSharedSecret(f.Path):
			continue
		case f.Path == path && f.Change == config.Never:
			return "", nil, fmt.Errorf("%s cannot change in an existing cluster", path)
		case f.Path == path && text == "":
			return path, nil, nil
		case f.Path == path:
			return path, f.Split(text), nil
		}
		known = append(known, f.Path)
	}
	err = fmt.Errorf("%q is not a setting of the cluster", path)
	if near := nearest.Name(path, known); near != "" {
		err = hint.Wrap(err, "did you mean "+near+"?")
	}
	return "", nil, err
}
