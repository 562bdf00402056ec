package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/agent"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/server"
)

// validateConfig checks a file without the environment and flags. On a machine that belongs to a
// cluster, it returns an error whenever the next start would reject the file or another input.
func validateConfig(c *cli.Context) error {
	file := c.Args().First()
	if isRegistriesFile(file) {
		if err := checkRegistriesFile(file); err != nil {
			return err
		}
		_, err := fmt.Fprintf(c.App.Writer, "%s: valid\n", file)
		return err
	}
	opts := config.LoadOptions{File: file}
	if _, err := os.Lstat(file); errors.Is(err, os.ErrNotExist) && atomicfile.Exists(config.DropIns(file)) {
		opts.Replacement = &config.Text{Name: file} // kelp starts with drop-ins alone
	}
	warnOfLostLines(c.App.ErrWriter, "/")
	cfg, origins, err := buildConfig(opts)
	var missing *config.MissingAddressError
	if err != nil && !errors.As(err, &missing) {
		return err
	}
	err = checkRunning(c, opts)
	if errors.Is(err, localapi.ErrNotRunning) {
		err = checkNextStart(c.Context, cfg, origins)
	}
	if err != nil {
		return err
	}
	if missing == nil {
		if err := checkInputs(c, opts, cfg, origins); err != nil {
			return err
		}
	}
	for _, notice := range origins.Notices() {
		fmt.Fprintln(c.App.ErrWriter, notice)
	}
	if missing != nil {
		_, err = fmt.Fprintf(c.App.Writer, "%s: valid, but not on this machine: %v\n", file, missing)
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "%s: valid\n", file)
	return err
}

// checkRunning lets the kelp that runs on this machine check a file. It returns
// localapi.ErrNotRunning if there is none that this user can ask.
func checkRunning(c *cli.Context, opts config.LoadOptions) (err error) {
	if os.Geteuid() != 0 {
		return localapi.ErrNotRunning
	}
	text := opts.Replacement
	if text == nil {
		if text, err = readConfigFile(opts.File); err != nil {
			return err
		}
	}
	answer, err := callReload(c.Context, http.MethodPost, reload.DiffPath, reload.Request{Text: text})
	if err == nil && answer.Problem != "" {
		err = errors.New(answer.Problem)
	}
	return err
}

// checkNextStart returns an error if the next start on this machine would reject a configuration.
// kelp is stopped. If the machine belongs to no cluster, the file can be for another machine: then
// its addresses and ports do not matter.
func checkNextStart(ctx context.Context, cfg config.Config, origins config.Origins) error {
	last, lastOrigins, err := lastConfig(cfg)
	if err != nil || os.Geteuid() != 0 {
		if cfg.Server != "" && !datastore.HasCluster(cfg) {
			if _, err := join.NewMember(cfg); err != nil {
				return err
			}
		}
		return server.CheckArguments(ctx, cfg, origins)
	}
	source := reload.Source{Origins: origins, Last: &last, LastOrigins: lastOrigins}
	if err := source.CheckFixed(cfg); err != nil {
		return err
	}
	if datastore.HasCluster(cfg) {
		return server.Check(ctx, cfg, last, origins)
	}
	return agent.Check(ctx, cfg, last)
}
