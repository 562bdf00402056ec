// Command picture boots three servers and an agent, and draws the output of kelp status as an SVG
// image for the README. make picture runs it.
package main

import (
	"context"
	"errors"
	"fmt"
	"html"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	if err := run(ctx, "docs/status.svg"); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, path string) (err error) {
	binary, err := hosts.Binary()
	if err != nil {
		return err
	}
	lab, err := hosts.Open(ctx, hosts.Options{})
	if err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		err = errors.Join(err, lab.Close(ctx))
	}()
	plan := hosts.Plan{Servers: 3, Agents: 1}
	if plan.Kelp, err = lab.Share(binary); err != nil {
		return err
	}
	if _, err := lab.BootCluster(ctx, plan); err != nil {
		return err
	}
	out, err := lab.Hosts()[0].Run(ctx, hosts.KelpPath, "status", "--wait")
	if err != nil {
		return err
	}
	if err := os.WriteFile(path, []byte(draw("kelp status", out)), 0o644); err != nil {
		return fmt.Errorf("write the picture: %w", err)
	}
	return nil
}

// Sizes of the picture, in pixels.
const (
	margin     = 20
	lineHeight = 19
	charWidth  = 8.1
)

// draw returns an SVG image of a terminal with a command and its output.
func draw(command, output string) string {
	lines := append([]string{"$ " + command}, strings.Split(strings.TrimRight(output, "\n"), "\n")...)
	columns := 0
	for _, l := range lines {
		columns = max(columns, len([]rune(l)))
	}
	width, height := int(float64(columns)*charWidth)+2*margin, len(lines)*lineHeight+2*margin
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%d" height="%d">
<rect width="100%%" height="100%%" rx="8" fill="#1b1f24"/>
<g font-family="ui-monospace, 'DejaVu Sans Mono', Menlo, Consolas, monospace" font-size="13.5" fill="#d5dbe1" xml:space="preserve">
`, width, height, width, height)
	for i, l := range lines {
		if l == "" {
			continue
		}
		fmt.Fprintf(&b, "<text x=\"%d\" y=\"%d\" textLength=\"%d\">%s</text>\n", margin, margin+(i+1)*lineHeight-5, int(float64(len([]rune(l)))*charWidth), html.EscapeString(l))
	}
	return b.String() + "</g>\n</svg>\n"
}
