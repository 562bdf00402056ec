package updates

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

const (
	// deprecatedMetric is a stable metric of the API server.
	deprecatedMetric = "apiserver_requested_deprecated_apis"
	metricsTimeout   = 20 * time.Second
)

// APIUse has the APIs with a planned removal that clients have requested since the servers started.
type APIUse struct {
	Checked bool        `json:"checked"` // all servers have answered
	Doomed  []DoomedAPI `json:"doomed,omitempty"`
}

// DoomedAPI is a resource, and the minor release of Kubernetes that removes it.
type DoomedAPI struct {
	Name      string `json:"name"`
	RemovedIn string `json:"removedIn"`
}

// describe says which of them a release lacks.
func (u APIUse) describe(r releases.Release) string {
	var names []string
	for _, api := range u.Doomed {
		if minorOf(api.RemovedIn) <= minorOf(r.Version) {
			names = append(names, api.Name)
		}
	}
	slices.Sort(names)
	switch {
	case len(names) > 0:
		return "it removes APIs that are in use: " + strings.Join(slices.Compact(names), ", ")
	case !u.Checked:
		return "could not check whether it removes APIs that are in use"
	}
	return "it removes no API that was used since the servers started"
}

func askForAPIUse(ctx context.Context, client peer.Client, servers []registry.Machine) APIUse {
	ask := func(ctx context.Context, server registry.Machine) ([]DoomedAPI, error) {
		response, err := client.At(server.API).Open(ctx, http.MethodGet, "/metrics", nil)
		if err != nil {
			return nil, err
		}
		defer response.Body.Close()
		return doomedIn(response.Body)
	}
	use := APIUse{Checked: len(servers) > 0}
	for _, a := range fanout.Ask(ctx, servers, metricsTimeout, ask) {
		use.Checked = use.Checked && a.Err == nil
		use.Doomed = append(use.Doomed, a.Value...)
	}
	return use
}

// doomedIn parses only the lines of one metric, because all together take many megabytes.
func doomedIn(metrics io.Reader) (list []DoomedAPI, _ error) {
	var kept strings.Builder
	lines := bufio.NewScanner(metrics)
	for lines.Scan() {
		if line := lines.Text(); strings.HasPrefix(line, deprecatedMetric+"{") {
			kept.WriteString(line + "\n")
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(kept.String()))
	for _, m := range families[deprecatedMetric].GetMetric() {
		labels := map[string]string{}
		for _, l := range m.GetLabel() {
			labels[l.GetName()] = l.GetValue()
		}
		if labels["removed_release"] != "" {
			list = append(list, DoomedAPI{Name: path.Join(labels["group"], labels["version"], labels["resource"]), RemovedIn: labels["removed_release"]})
		}
	}
	return list, err
}
