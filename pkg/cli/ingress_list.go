package cli

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func ingressListCommand() *cli.Command {
	return &cli.Command{
		Name: "list", Aliases: []string{"ls"}, Usage: "List sites with their backends, certificates and recent errors",
		Description: `Lists Ingresses, IngressRoutes and Gateway API routes, without those of other controllers.
The errors are those of the gateway in the last ten minutes.

Examples:
  # List the sites, with the causes of their problems
  kelp ingress list -o wide`,
		Flags: withConfigFlags(listFlag()), Action: loading(loadAsRoot, listSites),
	}
}

func listSites(c *cli.Context, cfg config.Config) error {
	e := observe.Collect(c.Context, observe.Evidence{Scope: observe.ForApplications, Config: cfg}, observe.Options{})
	switch {
	case e.API.Err != "":
		return errors.New(e.API.Err)
	case !e.Server:
		return hint.Wrap(errors.New("this machine is not a server"), "run this command on a server")
	case e.Lacks("routes"):
		return hint.Wrap(errors.New("list sites: "+e.Cluster.Errs["routes"]), "kelp status shows whether kelp runs")
	}
	verdicts := judge.Of(e).Verdicts
	for _, f := range verdicts.Alerts() {
		if f.Code == issue.CheckFailed {
			fmt.Fprintln(c.App.ErrWriter, "note: "+printable.Line(f.Summary))
		}
	}
	list := sites.List(e, verdicts)
	return siteListing.print(c.App.Writer, given(c, "output"), list)
}

var siteListing = listing[sites.Site]{
	columns: []string{"SITE", "KIND", "HOSTS", "STATE", "BACKENDS", "CERTIFICATE", "ERRORS"},
	wide:    []string{"PROBLEMS"},
	name:    func(s sites.Site) string { return s.Namespace + "/" + s.Name },
	row: func(s sites.Site) []string {
		var hosts, certificates, recent []string
		for _, h := range s.Hosts {
			hosts = append(hosts, h.Name)
			if c := h.Certificate; c.Source != "" {
				certificates = append(certificates, c.Source+" until "+c.NotAfter.Format(time.DateOnly))
			}
		}
		for _, reason := range slices.Sorted(maps.Keys(s.Errors)) {
			recent = append(recent, fmt.Sprintf("%d %s", s.Errors[reason], reason))
		}
		if s.Failed > 0 {
			recent = append(recent, fmt.Sprintf("%d of the last %d requests failed", s.Failed, s.Requests))
		}
		return []string{
			s.Namespace + "/" + s.Name, s.Kind, orDash(strings.Join(hosts, ",")), string(s.State), fmt.Sprintf("%d/%d", s.ReadyBackends, s.Backends),
			orDash(strings.Join(slices.Compact(certificates), ", ")), orDash(strings.Join(recent, ", ")), orDash(strings.Join(s.Problems, "; ")),
		}
	},
}
