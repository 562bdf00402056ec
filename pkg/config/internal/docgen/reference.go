package docgen

import (
	"fmt"
	"os"
	"strings"

	"github.com/kelp-project/kelp/pkg/config"
)

// The comments around the generated section of the page.
const (
	sectionStart = "<!-- go generate ./pkg/config writes this section -->\n"
	sectionEnd   = "<!-- end of go generate ./pkg/config -->"
)

// Reference returns the page at path, with the tables of settings for these help texts.
func Reference(path string, help map[string]string) ([]byte, error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read reference: %w", err)
	}
	before, rest, _ := strings.Cut(string(page), sectionStart)
	_, after, found := strings.Cut(rest, sectionEnd)
	if !found {
		return nil, fmt.Errorf("%s lacks the comments %q and %q", path, sectionStart, sectionEnd)
	}
	return []byte(before + sectionStart + tables(help) + "\n" + sectionEnd + after), nil
}

func tables(help map[string]string) string {
	var b strings.Builder
	defaults := config.Default()
	section := "General"
	b.WriteString("\n## General\n" + tableHeading)
	for _, f := range config.Fields() {
		if s, _, nested := strings.Cut(f.Path, "."); nested && s != section {
			section = s
			fmt.Fprintf(&b, "\n## %s\n\n%s\n%s", s, help[s], tableHeading)
		}
		writeSetting(&b, f, defaults, help[f.Path])
	}
	return b.String()
}

const tableHeading = "\n| Key, flag and variable | Meaning | Type | Default | Scope | Change |\n|---|---|---|---|---|---|\n"

// writeSetting writes a row, with an anchor for links: the path in lower case and without dots.
func writeSetting(b *strings.Builder, f config.Field, defaults config.Config, help string) {
	kind := string(f.Kind)
	if len(f.Values) > 0 {
		kind = "`" + strings.Join(f.Values, "`, `") + "`"
	}
	if f.List {
		kind = "list of " + kind
	}
	value := strings.Join(f.Strings(defaults), ", ")
	if value != "" {
		value = "`" + value + "`"
	}
	flags := "`--" + f.Flag + "`"
	for _, alias := range f.Aliases {
		flags += ", `" + strings.Repeat("-", min(2, len(alias))) + alias + "`"
	}
	anchor := strings.ToLower(strings.ReplaceAll(f.Path, ".", ""))
	fmt.Fprintf(b, "| <a id=%q></a>`%s`<br>%s<br>`%s` | %s | %s | %s | %s | %s |\n",
		anchor, f.Path, flags, f.Env, cell.Replace(help), kind, value, f.Scope, f.Change)
}

// cell escapes text for the cell of a table.
var cell = strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`)
