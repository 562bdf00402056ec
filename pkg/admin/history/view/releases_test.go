package view

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/recordfile"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

// This version finds the same minutes and events in the file of a release as that release has printed.
func TestHistoryOfEveryReleaseKeepsItsMinutes(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Restored)
			printed := readPrintedHistory(t, cfg)
			got := buildOldView(t, cfg, printed)
			want := seriesByName(printed)
			found := seriesByName(got)
			for name, series := range want {
				if found[name] != series {
					t.Errorf("%s is %s, want %s", name, found[name], series)
				}
			}
			for _, e := range printed.Events {
				if !slices.Contains(got.Events, e) {
					t.Errorf("the event %+v is missing", e)
				}
			}
		})
	}
}

func readPrintedHistory(t *testing.T, cfg config.Config) (v period.View) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(cfg.DataDir, formatstest.PrintedHistory))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	hasThings := len(v.Nodes) > 0 && len(v.Workloads) > 0 && len(v.Claims) > 0
	if v.StepSeconds != 60 || !hasThings || len(v.Events) == 0 {
		t.Fatalf("the release has printed too little for a comparison: %s", text)
	}
	return v
}

// buildOldView returns the view of a server's file for the period of another view.
func buildOldView(t *testing.T, cfg config.Config, like period.View) period.View {
	t.Helper()
	file := recordfile.In(cfg.Paths().History)
	defer file.Close()
	source := func(_ context.Context, s record.Selection) ([]record.Extract, []period.Missing) {
		extract, err := file.Read(s)
		if err != nil {
			t.Fatal(err)
		}
		return []record.Extract{extract}, nil
	}
	v, err := Build(t.Context(), source, period.Query{Since: like.From, Until: like.To, Points: period.MaxPoints}, like.To)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// seriesByName returns the series of a view as text, in which gaps can be compared.
func seriesByName(v period.View) map[string]string {
	all := map[string]string{}
	for _, n := range v.Nodes {
		all["node "+n.Name] = fmt.Sprint(n.States, n.CPU, n.Memory)
		for _, d := range n.Disks {
			all["disk "+n.Name+":"+d.Dir] = fmt.Sprint(d.Used)
		}
	}
	for _, w := range v.Workloads {
		all["workload "+w.Name] = fmt.Sprint(w.States, w.CPU, w.Memory, w.Restarts)
	}
	for _, c := range v.Claims {
		all["claim "+c.Name] = fmt.Sprint(c.States, c.Size, c.Lag)
	}
	return all
}
