package cli

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/apiserver"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process"
)

func snapshotShowCommand() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "List the objects in a snapshot, or print one", ArgsUsage: "NAME|FILE|URL [KIND[/NAME]]",
		Description: `Prints one object as YAML, and a Secret with its data. kelp need not run. A machine that is no
server of the cluster needs --token-file.

Examples:
  # List the objects of a namespace
  kelp snapshot show before-change-server-1-20270102t030405z --namespace shop

  # Print a ConfigMap
  kelp snapshot show before-change-server-1-20270102t030405z configmap/settings --namespace shop`,
		Flags:  withConfigFlags(&cli.StringFlag{Name: "namespace", Aliases: []string{"n"}, Usage: "Show only objects in this `NAMESPACE`", DefaultText: "all"}, listFlag()),
		Before: resolveTokenFile,
		Action: loading(loadForSnapshots, showSnapshot),
	}
}

func showSnapshot(c *cli.Context, cfg config.Config) error {
	if c.NArg() < 1 || c.NArg() > 2 {
		return hint.New("kelp snapshot show takes a snapshot, and optionally KIND or KIND/NAME", "kelp snapshot list shows the snapshots")
	}
	query, err := objects.ParseQuery(c.Args().Get(1), c.String("namespace"))
	if err != nil {
		return err
	}
	return withObjects(c, cfg, func(s *objects.Snapshot) error {
		if query.Name != "" {
			return showObject(c, s, query)
		}
		list, err := s.List(c.Context, query)
		if err != nil {
			return err
		}
		if len(list) == 0 {
			fmt.Fprintln(c.App.ErrWriter, "note: the snapshot has no such objects")
		}
		return listing[objects.Entry]{
			columns: []string{"NAMESPACE", "NAME"}, wide: []string{"KIND", "APIVERSION"},
			row:  func(e objects.Entry) []string { return []string{orDash(e.Namespace), e.String(), e.Kind, e.APIVersion} },
			name: objects.Entry.String,
		}.print(c.App.Writer, given(c, "output"), list)
	})
}

func showObject(c *cli.Context, s *objects.Snapshot, query objects.Query) error {
	o, err := s.Find(c.Context, query)
	if err != nil {
		return err
	}
	o.SetManagedFields(nil) // as in kubectl
	switch given(c, "output") {
	case "json":
		return printJSON(c.App.Writer, o.Object)
	case "name":
		_, err := fmt.Fprintln(c.App.Writer, printable.Line(o.Entry().String()))
		return err
	}
	return printYAML(c.App.Writer, o.Object)
}

// withObjects opens the snapshot in the first argument.
func withObjects(c *cli.Context, cfg config.Config, do func(*objects.Snapshot) error) error {
	source := c.Args().First()
	configured, err := orRegisteredAddresses(validConfig(c)) // a drill may read the bucket
	if err != nil {
		return err
	}
	defer func(outer context.Context) { c.Context = outer }(c.Context)
	ctx, stop := process.Setup(config.Log{Level: config.LogError, Format: cfg.Log.Format}, cfg.Debug) // a file of etcdctl starts a datastore
	defer stop()
	c.Context = ctx
	ring := backup.KeyringOf(cfg)
	withFile := deletions.NewClient(cfg).WithFile
	if deletions.NamespaceOf(source) == "" || atomicfile.Exists(source) {
		dir := store.OwnerOf(cfg).Located().DirWith(source)
		withFile = store.Places{Dir: dir, S3: configured.S3, Keys: ring, API: func() (kubernetes.Interface, error) { return apiClient(cfg) }}.WithFile
	}
	return withFile(ctx, source, func(file string) error { return openSnapshot(ctx, cfg, file, do) })
}

// openSnapshot calls do with the content of a file.
func openSnapshot(ctx context.Context, cfg config.Config, file string, do func(*objects.Snapshot) error) error {
	file, remove, err := restore.Convert(ctx, restore.TargetOf(cfg), file)
	if err != nil {
		return err
	}
	defer remove()
	s, err := objects.Open(ctx, backup.KeyringOf(cfg), file, apiserver.UserEncryptionFile(cfg))
	if err != nil {
		return err
	}
	return do(s)
}
