package cli

import (
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/admin/checks/addons"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

func addonCommand() *cli.Command {
	return &cli.Command{
		Name:  "addon",
		Usage: "Delete add-ons whose manifest no longer exists",
		Subcommands: []*cli.Command{{
			Name: "delete", Aliases: []string{"rm"}, Usage: "Delete add-ons whose manifest no longer exists, and their objects", ArgsUsage: "NAME...",
			Description: `"kelp doctor" lists these add-ons. Objects that another add-on contains are kept.

Examples:
  # Delete an add-on and its objects
  kelp addon delete my-app.server-2

  # Delete only the add-on and keep its objects
  kelp kubectl -n kube-system delete addon my-app.server-2`,
			Flags:  withConfigFlags(),
			Action: takesSome("names", "kelp doctor lists the add-ons whose manifest no longer exists", loading(runningConfig, deleteAddons)),
		}},
	}
}

func deleteAddons(c *cli.Context, cfg config.Config) error {
	if os.Geteuid() != 0 {
		return errNotRoot
	}
	names := c.Args().Slice()
	orphans, err := addons.Orphans(c.Context, cfg)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(orphans, name) {
			return hint.Wrap(fmt.Errorf("addon %q does not exist, or its manifest still does", name), "to delete the objects of a manifest, delete its file on the server that has it")
		}
	}
	deleted, err := manifests.Delete(c.Context, pki.KubeconfigOf(cfg.Paths(), pki.Kelp), names)
	for _, object := range deleted {
		fmt.Fprintf(c.App.Writer, "%s deleted\n", object)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		fmt.Fprintf(c.App.Writer, "Addon %s deleted\n", name)
	}
	return nil
}
