package cli

import (
	"errors"
	"go/ast"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// allCommands calls do with each command and its parents, such as kelp config show. It includes
// hidden commands: scripts of kelp call them.
func allCommands(list []*cli.Command, parents string, do func(parents string, c *cli.Command)) {
	for _, c := range list {
		do(parents, c)
		allCommands(c.Subcommands, parents+" "+c.Name, do)
	}
}

// commands adds commands and flags with their aliases. One line stands for the flags of all settings.
func (p promises) commands(app *cli.App) {
	for _, tool := range tools {
		p.add("link %s", tool)
	}
	p.flags("kelp", app.Flags, nil)
	settings := ServerFlags()
	shared := flagNames(slices.Concat(settings, k3sFlags()))
	allCommands(app.Commands, "kelp", func(parents string, c *cli.Command) {
		for _, name := range c.Names() {
			p.add("command %s %s", parents, name)
		}
		line, own := parents+" "+c.Name, flagNames(c.Flags)
		acceptsSettings := !slices.ContainsFunc(settings, func(f cli.Flag) bool { return !slices.Contains(own, f.Names()[0]) })
		if !acceptsSettings || line == "kelp server" {
			p.flags(line, c.Flags, nil)
			return
		}
		p.add("flag %s (all settings)", line)
		p.flags(line, c.Flags, shared)
	})
}

func flagNames(flags []cli.Flag) []string {
	var list []string
	for _, f := range flags {
		list = append(list, f.Names()...)
	}
	return list
}

func (p promises) flags(line string, flags []cli.Flag, omit []string) {
	for _, f := range flags {
		if _, own := f.(*ownFlag); !own && slices.Contains(omit, f.Names()[0]) {
			continue
		}
		doc, value := f.(cli.DocGenerationFlag), ""
		if doc.TakesValue() {
			value = "=VALUE"
		}
		for _, name := range f.Names() {
			p.add("flag %s %s%s", line, dashed(name), value)
		}
		for _, name := range doc.GetEnvVars() {
			p.add("variable %s", name)
		}
		if output, ok := f.(*formatFlag); ok {
			for _, format := range output.formats {
				p.add("flag %s --output=%s", line, format)
			}
		}
	}
}

// certificates adds the names that kelp certificate rotate accepts.
func (p promises) certificates() {
	for _, e := range pki.Table(config.Default()) {
		if e.Usage != pki.CA {
			p.add("command kelp certificate rotate %s", e.Name)
		}
	}
}

func (p promises) settings() {
	p.add("variable %s", config.FileEnv)
	for _, f := range config.Fields() {
		p.add("setting %s", f.Path)
		p.add("variable %s", f.Env)
		for _, value := range f.Values {
			p.add("setting %s=%s", f.Path, value)
		}
	}
	for _, name := range config.PackagedComponents {
		p.add("setting components.disable=%s", name)
	}
}

var variableName = regexp.MustCompile(`\b(INSTALL_)?(KELP|K3S)_[A-Z0-9_]*[A-Z0-9]\b`)

// variables adds the variables of the scripts that users run.
func (p promises) variables(t *testing.T) {
	scripts, err := filepath.Glob(checkout + "/packaging/*.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, script := range append(scripts, checkout+"/install.sh") {
		text, err := os.ReadFile(script)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				continue
			}
			for _, name := range variableName.FindAllString(line, -1) {
				p.add("variable %s of %s", name, filepath.Base(script))
			}
		}
	}
}

// exitCodes adds the codes of the errors that the action of each command, or a function that it
// calls, creates. The summary of a command identifies it in the source.
func (p promises) exitCodes(t *testing.T, app *cli.App, code codebase) {
	p.add("exit kelp %d on success", Report(io.Discard, nil))
	p.add("exit kelp %d on errors", Report(io.Discard, errors.New("any")))
	own, lines := code["pkg/cli"], map[string]string{}
	allCommands(app.Commands, "kelp", func(parents string, c *cli.Command) { lines[c.Usage] = parents + " " + c.Name })
	own.inspect(func(n ast.Node) {
		literal, ok := n.(*ast.CompositeLit)
		if !ok || field(literal, "Action") == nil || lines[own.value(field(literal, "Usage"))] == "" {
			return
		}
		line := lines[own.value(field(literal, "Usage"))]
		own.reach(field(literal, "Action"), map[string]bool{"App": true}, func(n ast.Node) {
			if e, ok := n.(*ast.CompositeLit); ok && isIdent(e.Type, "quiet") {
				status := field(e, "code")
				if status == nil {
					status = e.Elts[len(e.Elts)-1]
				}
				if own.value(status) == "" {
					t.Errorf("%s has an exit code that is no constant", line)
				}
				p.add("exit %s %s", line, own.value(status))
			}
		})
	})
}
