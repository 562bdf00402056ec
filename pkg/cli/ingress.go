package cli

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/urfave/cli/v2"

	sitecheck "github.com/kelp-project/kelp/pkg/gateway/check"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func ingressCommand() *cli.Command {
	return &cli.Command{
		Name:  "ingress",
		Usage: "List sites, and check and serve Ingresses of other controllers",
		Subcommands: []*cli.Command{ingressListCommand(), {
			Name: "check", Usage: "Print what would differ for the sites in files and directories", ArgsUsage: "PATH...",
			Description: `Judges routes together with network policies, certificates and the settings of Traefik.
Needs no cluster. Assumes that the Services, Secrets and ConfigMaps exist which the files lack.
Exits with status 3 if something differs or was not checked, and 1 if it cannot read a file.

Examples:
  # Check a Git repository
  kelp ingress check .

  # Check the objects of another cluster
  kubectl get ingresses,ingressroutes,middlewares,networkpolicies,services -A -o yaml | kelp ingress check -`,
			Flags:  []cli.Flag{outputFlag("table", "json")},
			Action: takesSome("files", "use - for the standard input", checkIngresses),
		}, ingressServeCommand()},
	}
}

// ingressOutput is the JSON output.
type ingressOutput = sitecheck.Result

func checkIngresses(c *cli.Context) error {
	r, err := sitecheck.Files(c.Args().Slice(), c.App.Reader, time.Now())
	if err != nil {
		return err
	}
	if r.Totals == (sitecheck.Totals{}) {
		return errors.New("the files contain no Ingress, IngressRoute or Middleware")
	}
	if given(c, "output") != "json" {
		printChecked(c.App.Writer, r)
	} else if err := printJSON(c.App.Writer, r); err != nil {
		return err
	}
	for _, gap := range r.NotChecked {
		if gap.Invalid {
			return fmt.Errorf("read %s: %s", gap.File, gap.Reason)
		}
	}
	switch {
	case r.Totals.Fails > 0:
		return quiet{fmt.Errorf("%d of %d objects would fail", r.Totals.Fails, len(r.Items)), notReady}
	case r.Totals.Differs > 0:
		return quiet{errors.New("some objects would behave differently"), notReady}
	case r.Totals.NotChecked > 0:
		return quiet{errors.New("some objects were not checked"), notReady}
	}
	return nil
}

func printChecked(w io.Writer, r sitecheck.Result) {
	for _, i := range r.Items {
		fmt.Fprintln(w, printable.Line(fmt.Sprintf("%s %s: %s", i.Kind, path.Join(i.Namespace, i.Name), i.Verdict())))
		if len(i.Problems) > 0 && i.File != "-" {
			fmt.Fprintln(w, "  in "+printable.Line(i.File))
		}
		for _, p := range i.Problems {
			fmt.Fprintln(w, "  "+printable.Line(p))
		}
	}
	for i, gap := range r.NotChecked {
		if i == 0 || r.NotChecked[i-1].File != gap.File {
			fmt.Fprintf(w, "File %s: not checked\n", printable.Line(gap.File))
		}
		fmt.Fprintln(w, "  "+printable.Line(gap.Reason))
	}
	fmt.Fprintf(w, "\nTotal: %d work, %d differ, %d fail, %d not checked\n", r.Totals.Works, r.Totals.Differs, r.Totals.Fails, r.Totals.NotChecked)
}
