package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/terminal"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func historyCommand() *cli.Command {
	return &cli.Command{
		Name: "history", Usage: "Show availability, use of resources and events of the last 35 days",
		ArgsUsage: "[site|service|workload|claim|node] [NAME]",
		Description: `Shows the cluster, all things of a kind, or the charts of one. NAME is a name, NAMESPACE/NAME,
or a host name of a site. TIME is an age such as 12h or 7d, a local time such as 22:00 or
'2027-01-31 22:00', or in the form of RFC 3339. The output is ASCII unless the locale has UTF-8.
The timeline has one line for each incident. With -o wide, it lists each recorded event instead.

Examples:
  # Show the last day of the cluster
  kelp history

  # Find out whether a site was slow or down last night
  kelp history www.example.com --since 22:00 --until 07:00

  # Show what fills the disks of a node, and how they grew
  kelp history node server-1 --since 30d`,
		Flags: withConfigFlags(
			outputFlag("table", "wide", "yaml", "json"),
			&cli.StringFlag{Name: "since", Usage: "Begin the period at this `TIME`", DefaultText: "a day before its end"},
			&cli.StringFlag{Name: "until", Usage: "End the period at this `TIME`", DefaultText: "now"},
			&cli.IntFlag{Name: "points", Usage: "Divide the period into at most this `NUMBER` of steps", DefaultText: "what fits the format"},
			&cli.StringFlag{Name: "kind", Hidden: true}, // a request to a server has only one argument
		),
		Action: showHistory,
	}
}

func showHistory(c *cli.Context) error {
	q, err := historyQuery(c, time.Now())
	if err != nil {
		return err
	}
	source, isRemote, err := historySource(c)
	if err != nil {
		return err
	}
	format := given(c, "output")
	if isTable(format) {
		q.Points = cmp.Or(q.Points, terminal.Points(q))
	}
	if isTable(format) && !c.IsSet("since") {
		source = source.Zoomed
	}
	v, err := source(c.Context, q)
	if err != nil {
		return err
	}
	if !isTable(format) {
		return printAs(c.App.Writer, format, v, nil)
	}
	if isRemote {
		fmt.Fprintf(c.App.ErrWriter, "note: this is the output of server %s\n", printable.Line(v.Server))
	}
	return terminal.Print(c.App.Writer, q, v, terminal.Style{Unicode: terminal.HasUnicode(os.Getenv), Wide: format == "wide", Zone: time.Local})
}

func historyQuery(c *cli.Context, now time.Time) (period.Query, error) {
	args := c.Args().Slice()
	if c.IsSet("kind") {
		args = append([]string{c.String("kind")}, args...)
	}
	q, err := terminal.Select(args)
	if err != nil {
		return q, err
	}
	q.Points = c.Int("points")
	inRange := q.Points >= 2 && q.Points <= period.MaxPoints
	if c.IsSet("points") && !inRange {
		return q, fmt.Errorf("--points must be from 2 to %d", period.MaxPoints)
	}
	q.Since, q.Until, err = periodFlags(c, now)
	return q, err
}

// periodFlags returns the times of --since and --until, or zero. An end in the future is zero, too.
func periodFlags(c *cli.Context, now time.Time) (since, until time.Time, err error) {
	if until, err = timeFlag(c, "until", now, now); err != nil {
		return since, until, err
	}
	if until.After(now) {
		until = time.Time{}
	}
	end := cmp.Or(until, now)
	since, err = timeFlag(c, "since", now, end)
	if err == nil && !since.Before(end) {
		err = errors.New("--since must be in the past, and before --until")
	}
	return since, until, err
}

// timeFlag returns the time of a flag, or zero. An age counts from now, and a time without a date is the
// last one up to latest.
func timeFlag(c *cli.Context, name string, now, latest time.Time) (time.Time, error) {
	text := c.String(name)
	if text == "" {
		return time.Time{}, nil
	}
	if text == "now" {
		return now, nil
	}
	if age, err := config.ParseDuration(text); err == nil {
		return now.Add(-age.Abs()), nil // journalctl writes an age as -2h
	}
	t, err := terminal.ParseTime(text, latest.In(now.Location()))
	if err != nil {
		return t, fmt.Errorf("--%s: %w", name, err)
	}
	return t, nil
}
