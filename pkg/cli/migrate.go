package cli

import (
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/pki"
)

func migrateCommand() *cli.Command {
	return &cli.Command{
		Name: "migrate", Usage: "Create the objects that kubectl has exported from a k3s cluster", ArgsUsage: "FILE",
		Description: `Creates the objects with their owners and field managers, and custom resources with their status.
It leaves out the components of k3s, and keeps objects that exist, so you can repeat it. Pods with a
local volume wait for kelp volume import. Exits with status 1 if an object failed.

Examples:
  # Show what would be created
  kelp migrate objects.json --dry-run`,
		Flags:  withConfigFlags(&cli.BoolFlag{Name: "dry-run", Usage: "List the objects, and change nothing", DisableDefaultText: true}),
		Action: migrateObjects,
	}
}

func migrateObjects(c *cli.Context) error {
	if c.NArg() != 1 {
		return fmt.Errorf("%s takes one FILE", commandLine(c))
	}
	cfg, err := loadOnServer(c)
	if err != nil {
		return err
	}
	file, err := os.Open(c.Args().First())
	if err != nil {
		return err
	}
	defer file.Close()
	all, err := objects.ReadExport(file)
	if err != nil {
		return hint.Wrap(fmt.Errorf("read %s: %w", file.Name(), err), "the file must be the output of kubectl get with -o json or -o yaml")
	}
	r := namespace.Request{DryRun: c.Bool("dry-run"), Progress: progressTo(c.App.ErrWriter)}
	if r.API, err = restoreClients(cfg); err != nil {
		return err
	}
	results, err := namespace.Migrate(c.Context, all, r)
	if err != nil {
		return err
	}
	return printRestored(c.App.Writer, r, results)
}

func restoreClients(cfg config.Config) (kubeclient.Set, error) {
	api, err := kubeclient.Config(pki.KubeconfigOf(cfg.Paths(), pki.Kelp))
	if err != nil {
		return kubeclient.Set{}, err
	}
	api.Timeout, api.WarningHandler = time.Minute, rest.NoWarnings{} // a webhook may take 30 seconds
	return kubeclient.For(api)
}
