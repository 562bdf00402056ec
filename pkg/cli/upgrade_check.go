package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

func checkApplicationsFlag(usage string) cli.Flag {
	return &cli.BoolFlag{Name: "check-applications", Usage: usage, DisableDefaultText: true}
}

// checkForUpdates is kelp upgrade --check. It fails only if it could not check.
func checkForUpdates(c *cli.Context) error {
	others := []string{"rollback", "cluster", "cordon", "drain", "check-applications", "timeout", "sha256", "public-key"}
	if c.NArg() > 0 || slices.ContainsFunc(others, c.IsSet) {
		return errors.New("kelp upgrade --check takes no file, and no flag but --output")
	}
	cfg, err := loadAsRoot(c)
	if err != nil {
		return err
	}
	ctx, cancel := untilInterrupt(c)
	defer cancel()
	machine, _ := localapi.Ask(ctx, cfg.Paths().StatusSocket) // the check reports a kelp that does not run
	for _, component := range machine.Components {
		if component.Name == names.ConfigReload && component.Note != "" { // such as a file that is invalid, and ignored
			fmt.Fprintln(c.App.ErrWriter, "configuration: "+printable.Line(component.Note))
		}
	}
	summary, err := updates.Check(ctx, cfg)
	if err != nil {
		return err
	}
	if summary.Problem != "" {
		err = errors.New(summary.Problem)
	}
	if given(c, "output") == "json" {
		return errors.Join(err, printJSON(c.App.Writer, summary))
	}
	if err != nil {
		return err
	}
	for _, line := range summary.Lines(time.Now()) {
		if _, err := fmt.Fprintln(c.App.Writer, printable.Line(line)); err != nil {
			return err
		}
	}
	return nil
}
