package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/containerd/log"
	"github.com/urfave/cli/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/node/hostruntime"
)

func importImages(c *cli.Context, cfg config.Config) error {
	archive, err := openArchive(c.Args().First(), c.App.Reader)
	if err != nil {
		return err
	}
	defer archive.Close()
	nodes, err := importTargets(c.Context, cfg)
	if err != nil {
		return hint.Wrap(err, "kelp status shows whether kelp server runs")
	}
	architectures := nodeArchitectures(nodes)
	log.L.Logger.SetLevel(log.ErrorLevel) // containerd's content store warns of features that a disk lacks
	printer := &progress.Printer{To: c.App.ErrWriter, Terminal: isTerminal(c.App.ErrWriter)}
	opts := imagestore.ImportOptions{Name: c.String("name")}
	if !c.Bool("quiet") {
		opts.Progress = printer.Print
	}
	if !c.Bool("force") {
		opts.Architectures = architectures
	}
	documents := state.Open(cfg)
	defer documents.Close()
	result, err := imagestore.NewAdmin(cfg).Import(c.Context, documents, archive, opts)
	printer.Close()
	if err != nil { // it can quote the archive
		return fmt.Errorf("import image: %s", printable.Line(err.Error()))
	}
	for _, image := range result.Images {
		fmt.Fprintf(c.App.Writer, "Image %s imported: %s, %s, %s\n", image.Name, image.Target().Digest, strings.Join(image.Platforms(), " "), printable.Size(image.Size))
		for _, architecture := range image.Lacks(architectures) {
			fmt.Fprintf(c.App.ErrWriter, "warning: nodes with the architecture %s cannot run %s\n", printable.Line(architecture), image.Name)
		}
	}
	if others := hostruntime.Nodes(nodes); len(others) > 0 {
		fmt.Fprintf(c.App.ErrWriter, "warning: nodes with containerd.endpoint cannot get imported images: %s; copy the archive to %s there\n", strings.Join(others, ", "), cfg.Paths().Images)
	}
	if result.Copies < result.Servers {
		fmt.Fprintf(c.App.Writer, "Stored on %d of %d servers; the others copy it in the background\n", result.Copies, result.Servers)
	}
	return nil
}

func openArchive(name string, stdin io.Reader) (io.ReadCloser, error) {
	if name == "-" {
		if file, ok := stdin.(*os.File); ok && isTerminal(file) {
			return nil, hint.New("the standard input is a terminal", "pipe an archive to the command, and use ssh without -t")
		}
		return io.NopCloser(stdin), nil
	}
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, hint.Wrap(fmt.Errorf("read %s: %w", name, errors.Unwrap(err)), "pass an archive, such as the output of docker save")
	case info.IsDir():
		return nil, hint.Wrap(fmt.Errorf("%s is a directory", name), "for an OCI layout, run tar -cC DIRECTORY . | kelp image import -")
	}
	return os.Open(name)
}

// importTargets returns all nodes.
func importTargets(ctx context.Context, cfg config.Config) ([]corev1.Node, error) {
	client, err := apiClient(cfg)
	if err != nil {
		return nil, err
	}
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{ResourceVersion: "0"})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	return nodes.Items, nil
}

// nodeArchitectures returns the architectures of the nodes, sorted.
func nodeArchitectures(nodes []corev1.Node) []string {
	var list []string
	for _, n := range nodes {
		if a := n.Status.NodeInfo.Architecture; a != "" && !slices.Contains(list, a) {
			list = append(list, a)
		}
	}
	slices.Sort(list)
	return list
}
