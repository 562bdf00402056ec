package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Drill says which parts of the original run in its copy.
type Drill struct {
	Snapshot string         `json:"snapshot"`
	Since    time.Time      `json:"since"`
	Allow    []netip.Prefix `json:"allow,omitempty"` // networks that its pods may reach
	// Complete is whether all volumes and workloads were read, and are back.
	Complete  bool        `json:"complete"`
	Problem   string      `json:"problem,omitempty"` // why the lists are incomplete
	Volumes   []Recovered `json:"volumes"`
	Workloads []Recovered `json:"workloads"`
}

// Recovered is a claim or a workload in a drill.
type Recovered struct {
	Kind   string `json:"kind,omitempty"` // of a workload
	Name   string `json:"name"`           // namespace/name
	Back   bool   `json:"back"`
	Reason string `json:"reason,omitempty"` // why it is not back
}

// recovered returns an item that is back unless there is a reason.
func recovered(kind, name, reason string) Recovered {
	return Recovered{Kind: kind, Name: name, Back: reason == "", Reason: reason}
}

// getDrill returns nil unless this machine holds a drill. Unavailable is why the API server cannot
// respond, or "".
func getDrill(ctx context.Context, cfg config.Config, unavailable string) *Drill {
	epoch, _ := fencing.Current(cfg.Paths()) // kelp does not run without it
	if epoch.Drill == nil {
		return nil
	}
	d := &Drill{
		Snapshot: epoch.Drill.Snapshot, Since: epoch.Drill.Since, Allow: epoch.Drill.Allow,
		Problem: unavailable, Volumes: []Recovered{}, Workloads: []Recovered{},
	}
	if d.Problem != "" {
		return d
	}
	if err := d.observe(ctx, cfg); err != nil {
		d.Problem = strings.ReplaceAll(err.Error(), "\n", "; ")
		return d
	}
	d.Complete = countBack(d.Volumes) == len(d.Volumes) && countBack(d.Workloads) == len(d.Workloads)
	return d
}

func (d *Drill) observe(ctx context.Context, cfg config.Config) error {
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return err
	}
	claims, claimsErr := recoveredVolumes(ctx, cfg, client.Kube)
	workloads, err := recoveredWorkloads(ctx, client.Kube)
	d.Volumes, d.Workloads = append(d.Volumes, claims...), append(d.Workloads, workloads...)
	return errors.Join(claimsErr, err)
}

func countBack(list []Recovered) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(r Recovered) bool { return !r.Back }))
}

// printSummary writes the lines that say that this is a drill.
func (d *Drill) printSummary(t printable.Table, now time.Time) {
	if d == nil {
		return
	}
	t.Row("drill", fmt.Sprintf("this is an isolated copy of %s, restored %s ago", d.Snapshot, duration.HumanDuration(max(0, now.Sub(d.Since)))))
	if len(d.Allow) > 0 {
		t.Row("drill allows", strings.Join(config.Texts(d.Allow), ", "))
	}
	result := fmt.Sprintf("%d of %d volumes and %d of %d workloads are back", countBack(d.Volumes), len(d.Volumes), countBack(d.Workloads), len(d.Workloads))
	if d.Problem != "" {
		result = "unknown: " + d.Problem
	}
	t.Row("drill result", result)
}

// printItems writes a line for each volume and workload.
func (d *Drill) printItems(t printable.Table) {
	if d == nil || len(d.Volumes)+len(d.Workloads) == 0 {
		return
	}
	t.Row()
	t.Row("KIND", "NAME", "STATE")
	for _, r := range slices.Concat(d.Volumes, d.Workloads) {
		state := "back"
		if !r.Back {
			state = "not back: " + r.Reason
		}
		t.Row(cmp.Or(r.Kind, "Volume"), r.Name, state)
	}
}
