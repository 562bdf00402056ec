package display

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Source returns the view of a query, from this machine or through a kubeconfig.
type Source func(context.Context, period.Query) (period.View, error)

// CheckFound returns an error if a query has a name, and its view has no thing. The error says what the
// view lacks, because the name may be right.
func CheckFound(q period.Query, v period.View) error {
	if q.Name == "" || hasThings(v) {
		return nil
	}
	text := fmt.Sprintf("found no records of a %s named %q in this period", cmp.Or(string(q.Kind), "site, Service, workload, claim or node"), q.Name)
	text = strings.Join(append([]string{text}, notes(v)...), "; ")
	return hint.New(printable.Line(text), "kelp history -o wide lists the names")
}

func hasThings(v period.View) bool {
	return len(v.Sites)+len(v.Services)+len(v.Workloads)+len(v.Claims)+len(v.Nodes) > 0
}

// shortest is the least time that Zoomed shows.
const shortest = 10 * time.Minute

// Zoomed returns a view that begins with the first record if there is none in the first three quarters
// of the period. Otherwise the first hour of a cluster would be a dot. The view still lists that gap.
func (source Source) Zoomed(ctx context.Context, q period.Query) (period.View, error) {
	whole, err := source(ctx, q)
	if err != nil || len(whole.Gaps) == 0 || !hasThings(whole) {
		return whole, err
	}
	gap := whole.Gaps[0]
	rest := whole.To.Sub(gap.To)
	leading := gap.From.Before(whole.Time(1))
	if !leading || rest <= 0 || rest > whole.To.Sub(whole.From)/4 {
		return whole, nil
	}
	q.Since = whole.To.Add(-max(rest, shortest))
	zoomed, err := source(ctx, q)
	if err != nil {
		return zoomed, err
	}
	// The shorter period has finer steps, so it can know better where the gap ends.
	if len(zoomed.Gaps) > 0 && !zoomed.Gaps[0].From.After(gap.To) {
		zoomed.Gaps[0].From = gap.From
	} else {
		zoomed.Gaps = append([]period.Span{gap}, zoomed.Gaps...)
	}
	zoomed.Incidents = whole.Incidents
	zoomed.Events = whole.Events
	zoomed.OmittedEvents = whole.OmittedEvents
	return zoomed, nil
}
