package logs

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"strings"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/node/podlogs"
)

// ErrNoAccess reports a user who may not read the logs of a namespace.
var ErrNoAccess = errors.New("you may not read the logs of this namespace")

// kindOfAlias has the short names of kubectl.
var kindOfAlias = map[string]string{"po": podlogs.Pod, "deploy": "deployment", "sts": "statefulset", "ds": "daemonset", "cj": podlogs.CronJob}

// ParseTarget reads KIND/NAME or the name of a pod, as kubectl does.
func ParseTarget(text string) (kind, name string) {
	kind, name, hasKind := strings.Cut(text, "/")
	if !hasKind {
		return podlogs.Pod, text
	}
	kind, _, _ = strings.Cut(strings.ToLower(kind), ".") // such as deployment.apps
	return cmp.Or(kindOfAlias[kind], strings.TrimSuffix(kind, "s")), name
}

// ReadPods passes the lines of a query to a function. It asks the server of a configuration.
func ReadPods(ctx context.Context, config *rest.Config, q podlogs.Query, use func(iter.Seq[podlogs.Line]) error) error {
	server, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		return err
	}
	client := peer.Client{URL: strings.TrimSuffix(server.String(), "/")}
	if client.HTTP, err = rest.HTTPClientFor(config); err != nil {
		return err
	}
	response, err := client.Open(ctx, http.MethodGet, PodsPath+"?"+q.Encode(), nil)
	if status, responded := errors.AsType[*peer.StatusError](err); responded && status.Status == http.StatusForbidden {
		return hint.Wrap(ErrNoAccess, "that takes the verb get for pods/log in namespace "+q.Namespace)
	}
	if err != nil {
		return fmt.Errorf("ask %s for logs: %w", client.URL, err)
	}
	defer response.Body.Close()
	return use(podlogs.Decode(response.Body))
}

// PrintPods prints the lines as text or as JSON, and returns their number. Its error names the nodes whose lines
// are missing.
func PrintPods(w io.Writer, lines iter.Seq[podlogs.Line], asJSON bool) (count int, missing error) {
	out := bufio.NewWriter(w)
	for line := range lines {
		if line.Missing != "" {
			missing = errors.Join(missing, MissingError(line))
			continue
		}
		count++
		if _, err := out.WriteString(printable.Text(format(line, asJSON)) + "\n"); err != nil {
			return count, err
		}
	}
	return count, errors.Join(out.Flush(), missing)
}

// MissingError returns the error of a line with Missing.
func MissingError(line podlogs.Line) error {
	if line.Node == "" {
		return errors.New(printable.Line("logs are missing: " + line.Missing))
	}
	return errors.New(printable.Line("logs of node " + line.Node + " are missing: " + printable.Shorten(line.Missing, 300)))
}

func format(line podlogs.Line, asJSON bool) string {
	if asJSON {
		text, _ := json.Marshal(line) // its time has come as JSON
		return string(text)
	}
	text := line.Time.Local().Format("2006-01-02 15:04:05.000 ") + line.Pod + "/" + line.Container + " " + printable.WithoutColors(line.Text)
	return strings.ReplaceAll(text, "\n", " ")
}
