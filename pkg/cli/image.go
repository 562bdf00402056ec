package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	ages "k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func imageCommand() *cli.Command {
	return &cli.Command{
		Name: "image", Aliases: []string{"images"},
		Usage: "Import, list and delete container images for all nodes",
		Subcommands: []*cli.Command{{
			Name: "import", Usage: "Import the images of an archive, for all nodes", ArgsUsage: "FILE",
			Description: `Reads archives of docker save and in the OCI layout, plain or compressed with gzip or zstd.
Returns when a majority of the servers has the images. Nodes get them from the servers.

Examples:
  # Import an image from another machine
  docker save shop:1.4 | ssh server kelp image import -

  # Import a file under another name
  kelp image import --name example.com/shop:1.4 shop.tar.zst`,
			Flags: withConfigFlags(
				&cli.StringFlag{Name: "name", Usage: "Import the image as `NAME`, instead of the names in the archive"},
				&cli.BoolFlag{Name: "force", Usage: "Import the image even if no node has its architecture", DisableDefaultText: true},
				&cli.BoolFlag{Name: "quiet", Aliases: []string{"q"}, Usage: "Do not show the progress", DisableDefaultText: true}),
			Action: takesOne("file", "use - for the standard input", loading(loadOnServer, importImages)),
		}, {
			Name: "list", Aliases: []string{"ls"}, Usage: "List the imported images, and how many servers have them",
			Description: `Examples:
  # List the images with their complete digests, and the servers that lack them
  kelp image list -o wide`,
			Flags: withConfigFlags(listFlag()), Action: loading(loadOnServer, listImages),
		}, {
			Name: "delete", Aliases: []string{"rm"}, Usage: "Delete imported images from the servers", ArgsUsage: "NAME...",
			Description: `Running containers continue. Nodes that lack the image then ask the registry in its name.

Examples:
  # Delete an image
  kelp image delete shop:1.4`,
			Flags:  withConfigFlags(),
			Action: takesSome("names", "kelp image list shows them", deleteImages),
		}},
	}
}

func listImages(c *cli.Context, cfg config.Config) error {
	list, err := imagestore.NewAdmin(cfg).List(c.Context)
	if err != nil {
		return hint.Wrap(err, "kelp status shows whether kelp server runs")
	}
	format := given(c, "output")
	return listing[imagestore.Status]{
		columns: []string{"NAME", "DIGEST", "SIZE", "PLATFORMS", "SERVERS", "AGE"}, wide: []string{"MISSING ON"},
		name: func(s imagestore.Status) string { return s.Name },
		row: func(s imagestore.Status) []string {
			if format != "wide" {
				s.Digest = fmt.Sprintf("%.19s", s.Digest)
			}
			var missing []string
			for _, m := range s.Missing {
				if m.Unreachable {
					m.Server += " (unreachable)"
				}
				missing = append(missing, m.Server)
			}
			return []string{
				s.Name, s.Digest, printable.Size(s.Size), strings.Join(s.Platforms, ","), fmt.Sprintf("%d/%d", len(s.Servers), len(s.Servers)+len(s.Missing)),
				ages.HumanDuration(max(0, time.Since(s.Imported))), orDash(strings.Join(missing, ", ")),
			}
		},
	}.print(c.App.Writer, format, list)
}

func deleteImages(c *cli.Context) error {
	return withState(c, func(ctx context.Context, _ config.Config, documents *state.Store) error {
		deleted, err := imagestore.Delete(ctx, documents, c.Args().Slice())
		for _, name := range deleted {
			fmt.Fprintf(c.App.Writer, "Image %s deleted\n", name)
		}
		return err
	})
}

func imageNames(c *cli.Context) (names []string) {
	cfg, err := loadOnServer(c)
	if err != nil {
		return nil
	}
	catalog, _ := imagestore.NewAdmin(cfg).Catalog(c.Context) // without an answer, there are no names
	for _, image := range catalog.Images {
		names = append(names, image.Name)
	}
	return names
}
