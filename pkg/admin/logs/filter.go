package logs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/nearest"
)

// filter selects the lines of a component, or all if that is "".
type filter struct {
	component string
	current   string // a line without a component continues the message before it
	seen      map[string]bool
}

func (f *filter) matches(line string) bool {
	if f.component == "" {
		return true
	}
	if name := componentOf(line); name != "" {
		f.current, f.seen[name] = name, true
	}
	return f.current == f.component
}

// podLogs has the commands for the parts of kelp that run as pods.
var podLogs = map[string]string{
	"coredns":     "kelp kubectl -n kube-system logs -l k8s-app=kube-dns",
	names.Gateway: "kelp kubectl -n kelp-gateway logs -l app.kubernetes.io/name=gateway",
}

// noMatch returns the error for a log without a matching line.
func (f *filter) noMatch() error {
	if command, found := podLogs[f.component]; found {
		return hint.New(f.component+" runs in pods, which have their own logs", "on a server, run: "+command)
	}
	known := slices.Sorted(maps.Keys(f.seen))
	if len(known) == 0 {
		return hint.New("the service of kelp has no log on this machine", "a kelp that you start in a shell logs to that shell")
	}
	err := fmt.Errorf("the log has no lines of %q, only of %s", f.component, strings.Join(known, ", "))
	if near := nearest.Name(f.component, known); near != "" {
		return hint.Wrap(err, "did you mean kelp logs "+near+"?")
	}
	return hint.Wrap(err, "for a pod, use kelp kubectl logs")
}

// componentOf returns the component of a line in the text or JSON format, or "" for other lines.
func componentOf(line string) string {
	var entry struct{ Component string }
	if strings.HasPrefix(line, "{") && json.Unmarshal([]byte(line), &entry) == nil {
		return cmp.Or(entry.Component, "kelp")
	}
	fields := strings.Fields(line)
	if len(fields) < 3 {
		return ""
	}
	if _, err := time.Parse(time.TimeOnly, fields[0]); err != nil {
		return ""
	}
	if isLevel := fields[1] == strings.ToUpper(fields[1]); isLevel {
		return fields[2]
	}
	return fields[1]
}
