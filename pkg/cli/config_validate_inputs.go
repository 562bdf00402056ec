package cli

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/agent"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/server"
)

// checkInputs returns an error for the mistakes in the inputs that a configuration selects. It prints a
// warning for inputs that only have no effect.
func checkInputs(c *cli.Context, opts config.LoadOptions, cfg config.Config, origins config.Origins) error {
	checksOf := node.InputChecks // the file may be for another machine, which has other keys and tokens
	if _, _, err := lastConfig(cfg); err == nil && os.Geteuid() == 0 {
		checksOf = agent.InputChecks
		if datastore.HasCluster(cfg) {
			checksOf = server.InputChecks
		}
		next, nextOrigins, differs, err := loadForService(opts, config.EnvironmentFile)
		if err != nil {
			return fmt.Errorf("with the variables in %s: %w", config.EnvironmentFile, err)
		}
		if differs {
			cfg, origins = next, nextOrigins
		}
	}
	var mistakes []error
	for _, m := range inputs.Mistakes(checksOf(c.Context, cfg)) {
		if m.Code == health.InputIgnored {
			fmt.Fprintln(c.App.ErrWriter, "warning: "+printable.Text(m.Err.Error()))
			continue
		}
		mistakes = append(mistakes, reload.Locate(m.Err, cfg, origins))
	}
	return errors.Join(mistakes...)
}

// warnOfLostLines prints the lines of the environment file that systemd skips or misreads. Root is the
// directory that contains /etc and /run.
func warnOfLostLines(w io.Writer, root string) {
	for _, p := range reload.LostLines(root) {
		fmt.Fprintf(w, "warning: %s\nhint: %s\n", p.Cause, p.Remedy)
	}
}
