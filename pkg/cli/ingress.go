package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func ingressCommand() *cli.Command {
	return &cli.Command{
		Name:  "ingress",
		Usage: "List sites, and check and serve Ingresses of other controllers",
		Subcommands: []*cli.Command{ingressListCommand(), {
			Name: "check", Usage: "Print what would differ for the Ingresses, IngressRoutes and Middlewares in files", ArgsUsage: "FILE...",
			Description: `Needs no cluster. Assumes that the Services, Secrets and ConfigMaps exist which the files lack.
Exits with status 0 if nothing differs, 3 if something does, and 1 if it cannot read a file.

Examples:
  # Check manifests
  kelp ingress check apps/*.yaml

  # Check the objects of another cluster
  kubectl get ingresses,ingressroutes,middlewares -A -o yaml | kelp ingress check -`,
			Flags:  []cli.Flag{outputFlag("table", "json")},
			Action: takesSome("files", "use - for the standard input", checkIngresses),
		}, ingressServeCommand()},
	}
}

// ingressOutput is the JSON output.
type ingressOutput struct {
	Items []routing.Report `json:"items"`
}

func checkIngresses(c *cli.Context) error {
	var files ingress.Files
	for _, name := range c.Args().Slice() {
		if err := readManifests(&files, name, c.App.Reader); err != nil {
			return fmt.Errorf("read %s: %w", name, err)
		}
	}
	reports := files.Check()
	if len(reports) == 0 {
		return errors.New("the files contain no Ingress, IngressRoute or Middleware")
	}
	if given(c, "output") != "json" {
		printReports(c.App.Writer, reports)
	} else if err := printJSON(c.App.Writer, ingressOutput{reports}); err != nil {
		return err
	}
	if slices.ContainsFunc(reports, func(r routing.Report) bool { return len(r.Problems) > 0 }) {
		return quiet{errors.New("some objects would behave differently"), notReady}
	}
	return nil
}

func readManifests(into *ingress.Files, name string, stdin io.Reader) error {
	if name == "-" {
		return into.Read(stdin)
	}
	file, err := os.Open(name)
	if err != nil {
		return errors.Unwrap(err) // without the name
	}
	defer file.Close()
	return into.Read(file)
}

func printReports(w io.Writer, reports []routing.Report) {
	for _, r := range reports {
		result := "works"
		if r.Failing {
			result = "fails"
		} else if len(r.Problems) > 0 {
			result = "differs"
		}
		fmt.Fprintln(w, printable.Line(fmt.Sprintf("%s %s/%s: %s", r.Kind, r.Namespace, r.Name, result)))
		for _, p := range r.Problems {
			fmt.Fprintln(w, "  "+printable.Line(p))
		}
	}
}
