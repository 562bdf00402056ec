package logs

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Options select lines of the log.
type Options struct {
	Component string // "" for all
	Tail      int    // number of the newest lines; all if negative
	Follow    bool
}

// source has the commands that print the log so far, and its new lines.
type source struct{ past, future []string }

func findSource() source {
	if atomicfile.Exists("/run/systemd/system") {
		const journal = "journalctl --quiet --all --no-pager --output=cat _SYSTEMD_UNIT=kelp.service _SYSTEMD_UNIT=kelp-agent.service"
		return source{strings.Fields(journal), strings.Fields(journal + " --follow --lines=0")}
	}
	file := "/var/log/kelp.log"
	if atomicfile.Exists("/etc/init.d/kelp-agent") {
		file = "/var/log/kelp-agent.log"
	}
	return source{[]string{"cat", file}, []string{"tail", "-n0", "-F", file}}
}

// Print writes lines of the log to w. Unless it follows the log, it fails if no line matches.
func Print(ctx context.Context, w io.Writer, opts Options) error {
	return findSource().print(ctx, w, opts)
}

func (s source) print(ctx context.Context, w io.Writer, opts Options) error {
	f := &filter{component: opts.Component, seen: map[string]bool{}}
	write := func(line string) { fmt.Fprint(w, line) }
	var newest []string
	matched := false
	err := f.read(ctx, s.past, func(line string) {
		matched = true
		if opts.Tail < 0 {
			write(line)
		} else if newest = append(newest, line); len(newest) > opts.Tail {
			newest = newest[1:]
		}
	})
	write(strings.Join(newest, ""))
	switch {
	case err != nil:
		return err
	case opts.Follow:
		return f.read(ctx, s.future, write)
	case !matched:
		return f.noMatch()
	}
	return nil
}

// read calls found with each matching line that a command prints.
func (f *filter) read(ctx context.Context, command []string, found func(string)) error {
	var stderr strings.Builder
	cmd := child.Command(ctx, command[0], command[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	for lines := bufio.NewReader(out); err == nil; {
		var line string
		if line, err = lines.ReadString('\n'); line != "" && f.matches(line) {
			found(line)
		}
	}
	if err := cmd.Wait(); err != nil && ctx.Err() == nil {
		return fmt.Errorf("read log: %s", cmp.Or(strings.TrimSpace(stderr.String()), err.Error()))
	}
	return nil
}
