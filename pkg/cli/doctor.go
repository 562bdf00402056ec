package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/checks/process"
	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/admin/remote"
	"github.com/kelp-project/kelp/pkg/admin/supportbundle"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/server"
)

func doctorCommand() *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "Diagnose problems and suggest fixes",
		Description: `Checks this machine, the datastore, the API server, nodes, pods, controllers, DNS, certificates and
the network between nodes. As root, it also works when the API server or kelp is down.
For a container that fails, it shows the last lines of its log, if you may read them.
Exits with status 0 if it finds no problems, 3 if it finds some, and 1 if it cannot check.

Examples:
  # Diagnose problems
  kelp doctor

  # Write a support bundle without secrets
  kelp doctor --bundle /root/bundle.tar.gz`,
		Flags: withConfigFlags(&cli.StringFlag{
			Name: "bundle", Usage: "Write a support bundle with findings and logs to `FILE`, a .tar.gz or .tar.zst",
		}, outputFlag("table", "yaml", "json")),
		Action: runDoctor,
	}
}

func runDoctor(c *cli.Context) error {
	if os.Geteuid() != 0 {
		return errNotRoot
	}
	cfg, _, err := LoadConfig(c)
	invalid := ""
	var late []issue.Issue
	if err != nil {
		invalid = err.Error()
		if errors.As(err, new(*config.MissingAddressError)) {
			invalid = ""
			late = []issue.Issue{process.MissingAddress(err)}
		}
		if last, _, lastErr := lastConfig(cfg); lastErr == nil { // else the settings that could be read
			cfg = last
		}
	}
	rules := firewall.ReadOnce(c.Context)
	host := func() []issue.Issue { return append(late, hostFindings(cfg, rules)...) }
	e := observe.Collect(c.Context, observe.Evidence{Scope: observe.ForDoctor, Config: cfg, ConfigErr: invalid}, observe.Options{Host: host, Firewall: rules})
	e = e.ForUser(c.Context, remote.User())
	if e.Server && e.API.Available() {
		if err := doctor.ReadChanges(c.Context, &e, remote.User()); err != nil {
			fmt.Fprintln(c.App.ErrWriter, "note: recent changes may be missing: "+err.Error())
		}
	}
	report := doctor.Diagnose(e)
	if file := given(c, "bundle"); file != "" {
		self, err := os.Executable()
		if err != nil {
			return fmt.Errorf("find the program: %w", err)
		}
		if err := supportbundle.Write(c.Context, file, e, supportbundle.Extra{Files: componentArguments(c, cfg), Kelp: self}); err != nil {
			return err
		}
		fmt.Fprintf(c.App.ErrWriter, "wrote %s: review it before you share it\n", file)
	}
	if e.Server && e.API.Available() {
		if err := report.AddLogs(c.Context, cfg, remote.User()); err != nil {
			fmt.Fprintln(c.App.ErrWriter, "note: the logs of containers are missing: "+err.Error())
		}
	}
	if err := printAs(c.App.Writer, given(c, "output"), report, report.Print); err != nil {
		return fmt.Errorf("print report: %w", err)
	}
	return problemsOf(report)
}

// problemsOf returns an error if a report has problems.
func problemsOf(report doctor.Report) error {
	if report.Count(issue.Problem) > 0 {
		return quiet{errors.New(""), notReady} // the last line of the report says why
	}
	return nil
}

// hostFindings returns the preflight checks that did not pass, and the number of those that did.
func hostFindings(cfg config.Config, rules firewall.Reading) []issue.Issue {
	role := preflight.Server
	if keys, err := bundle.Installed(cfg.Paths()); err == nil && !keys && !datastore.HasCluster(cfg) {
		_, joined, _ := membership.Read(cfg.Paths())
		configured, _, _ := token.FromConfig(cfg) // all that is left of an agent without its disk
		if joined || configured.Role == token.Agent {
			role = preflight.Agent
		}
	}
	report := preflight.Inspect(cfg, role, rules)
	passed := 0
	var list []issue.Issue
	for _, f := range report.Findings {
		if f.Level == issue.Good {
			passed++
		}
		if f.Level != issue.Good || f.Subject == preflight.ProxyCheck { // which explains other findings
			list = append(list, f)
		}
	}
	return append(list, issue.Issue{Level: issue.Good, Subject: "machine", Text: fmt.Sprintf("%d of %d checks passed", passed, len(report.Findings))})
}

// componentArguments returns the output of kelp args for the support bundle.
func componentArguments(c *cli.Context, cfg config.Config) map[string]string {
	files := map[string]string{}
	var part *node.Node
	if !cfg.Components.DisableAgent {
		n, err := node.New(c.Context, cfg)
		if err != nil {
			return map[string]string{"args/error.txt": err.Error() + "\n"}
		}
		part = n
	}
	for _, name := range componentsWithArguments {
		set, err := server.Arguments(cfg, part, name)
		if err != nil {
			files["args/"+name+".txt"] = err.Error() + "\n"
			continue
		}
		var text bytes.Buffer
		t := newTable(&text)
		for _, e := range set.Entries() {
			for _, v := range e.Values {
				fmt.Fprintf(t, "%s=%s\t%s\n", e.Key, v.Text, v.Source)
			}
		}
		_ = t.Flush() // a buffer returns no errors
		files["args/"+name+".txt"] = text.String()
	}
	return files
}
