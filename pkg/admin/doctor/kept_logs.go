package doctor

import (
	"context"
	"errors"
	"iter"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/logs"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

// readKeptLog returns the end of the log of the container that wrote last. It returns nothing if no node has a line, or
// if the user may not read them.
func readKeptLog(ctx context.Context, config *rest.Config, q podlogs.Query) []issue.Log {
	var recent []podlogs.Line
	err := logs.ReadPods(ctx, config, q, func(lines iter.Seq[podlogs.Line]) (missing error) {
		for line := range lines {
			if line.Missing != "" {
				missing = logs.MissingError(line)
				continue
			}
			line.Text = strings.Clone(printable.Shorten(line.Text, int(readBytes/readLines)))
			recent = append(recent[max(len(recent)-int(readLines), 0):], line)
		}
		if len(recent) > 0 { // one node has all lines of a container
			return ctx.Err()
		}
		return missing
	})
	switch {
	case err != nil && !errors.Is(err, logs.ErrNoAccess):
		return []issue.Log{{Pod: q.Kind + "/" + q.Name, Lines: []string{}, Err: observe.RequestCause(err.Error())}}
	case len(recent) == 0:
		return nil
	}
	last := recent[len(recent)-1]
	var text strings.Builder
	for _, line := range recent {
		if line.Pod == last.Pod && line.Container == last.Container {
			text.WriteString(line.Text + "\n")
		}
	}
	return []issue.Log{{Pod: last.Pod, Container: last.Container, Lines: lastLines(text.String())}}
}
