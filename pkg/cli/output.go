package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"
	human "k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// formatFlag is the flag for the output format. Completion uses the formats.
type formatFlag struct {
	*cli.StringFlag
	formats []string
}

// outputFlag returns the flag for the output format. The first format is the default.
func outputFlag(formats ...string) cli.Flag {
	list := strings.Join(formats, ", ")
	return &formatFlag{formats: formats, StringFlag: &cli.StringFlag{
		Name: "output", Aliases: []string{"o"}, Value: formats[0], Usage: "Output `FORMAT`, one of: " + list,
		Action: func(_ *cli.Context, format string) error {
			if !slices.Contains(formats, format) {
				return fmt.Errorf("output %q is not one of %s", format, list)
			}
			return nil
		},
	}}
}

// listFlag returns the flag for the output format of commands that print a listing.
func listFlag() cli.Flag { return outputFlag("table", "wide", "name", "yaml", "json") }

// listing describes how a command lists items.
type listing[T any] struct {
	columns []string // headings of the table
	wide    []string // headings of further columns, with -o wide
	row     func(T) []string
	name    func(T) string // what other commands accept as the item's name
}

// print writes the items in a format of listFlag.
func (l listing[T]) print(w io.Writer, format string, items []T) error {
	switch format {
	case "json":
		return printJSON(w, append([]T{}, items...))
	case "yaml":
		return printYAML(w, append([]T{}, items...))
	case "name":
		for _, item := range items {
			if _, err := fmt.Fprintln(w, printable.Line(l.name(item))); err != nil {
				return err
			}
		}
		return nil
	}
	headings := l.columns
	if format == "wide" {
		headings = slices.Concat(l.columns, l.wide)
	}
	t := printable.NewTable(w)
	t.Row(headings...)
	for _, item := range items {
		t.Row(l.row(item)[:len(headings)]...)
	}
	return t.Flush()
}

// isTable reports whether a format is for people.
func isTable(format string) bool { return format == "table" || format == "wide" }

// printAs prints a value as JSON or YAML, and with table in other formats.
func printAs(w io.Writer, format string, v any, table func(io.Writer) error) error {
	switch format {
	case "json":
		return printJSON(w, v)
	case "yaml":
		return printYAML(w, v)
	}
	return table(w)
}

// ageAt returns a cell of the column AGE.
func ageAt(now, created time.Time) string {
	if created.IsZero() {
		return "-"
	}
	return human.HumanDuration(max(0, now.Sub(created)))
}

// printJSON prints a value, with control characters in its strings escaped.
func printJSON(w io.Writer, v any) error {
	text, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(w, printable.Text(string(text)))
	return err
}

// printYAML prints a value with the keys that it has in JSON.
func printYAML(w io.Writer, v any) error {
	text, err := yaml.Marshal(v)
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, printable.Text(string(text)))
	return err
}

// progressTo returns a function that prints the steps of a long operation.
func progressTo(w io.Writer) progress.Func { return (&progress.Printer{To: w}).Print }

// follow prints the progress of a change that the servers make, until it is done.
func follow(ctx context.Context, w io.Writer, command string, status func() (step string, done bool, err error)) error {
	for show := progressTo(w); ctx.Err() == nil; poll.Pause(ctx, time.Second) {
		text, done, err := status()
		if err != nil {
			return err
		}
		show.Step(text)
		if done {
			return nil
		}
	}
	return hint.New("interrupted; the servers continue", command+" shows the progress")
}

// isTerminal reports whether escape sequences have an effect in w.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// newTable returns a writer that aligns columns, which are separated by tabs.
func newTable(w io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(w, 0, 0, 2, ' ', 0) }

func orDash(text string) string { return cmp.Or(text, "-") }
