package display

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// busiest is how many workloads are in a short list only because of their use of processors.
const busiest = 3

// workloads puts those first that use most memory.
func workloads(v period.View) (list []Subject) {
	byMemory := slices.SortedStableFunc(slices.Values(v.Workloads), func(a, b period.Workload) int { return cmp.Compare(b.MeanMemory, a.MeanMemory) })
	byCPU := slices.SortedStableFunc(slices.Values(byMemory), func(a, b period.Workload) int { return cmp.Compare(b.MeanCPU, a.MeanCPU) })
	byCPU = byCPU[:min(busiest, len(byCPU))]
	for i, w := range byMemory {
		s := subjectOf(period.KindWorkload, w.Thing)
		busy := slices.ContainsFunc(byCPU, func(other period.Workload) bool { return other.Name == w.Name })
		s.Minor = i >= shortList && !busy && trouble(w.Thing) == 0
		s.Figures = append(usageFigures(w.Usage), Figure{"restarts", Count.ifRecorded(w.Restarts, float64(w.TotalRestarts))})
		s.Charts = []Chart{
			chartOf("memory", Bytes, 0, w.Memory),
			chartOf("CPU", Cores, 0, w.CPU),
			{Title: "restarts", Unit: Count, Lines: []Line{{Label: "restarts", Values: w.Restarts, Bad: true}}},
		}
		list = append(list, s)
	}
	return list
}

func usageFigures(u period.Usage) []Figure {
	return []Figure{
		{"mean memory", Bytes.ifRecorded(u.Memory, float64(u.MeanMemory))},
		{"peak", Bytes.ifRecorded(u.Memory, float64(u.PeakMemory))},
		{"mean CPU", Cores.ifRecorded(u.CPU, u.MeanCPU)},
	}
}

// claims puts the largest first.
func claims(v period.View) (list []Subject) {
	sorted := slices.SortedStableFunc(slices.Values(v.Claims), func(a, b period.Claim) int { return cmp.Compare(b.SizeBytes, a.SizeBytes) })
	for i, c := range sorted {
		s := subjectOf(period.KindClaim, c.Thing)
		if c.Node != "" {
			s.Subtitle = "on " + c.Node
		}
		s.Minor = i >= shortList && trouble(c.Thing) == 0
		s.Charts = []Chart{chartOf("size", Bytes, 0, c.Size)}
		lag := noValue
		if lags := (Line{Values: c.Lag}).Recorded(); len(lags) > 0 {
			lag = Seconds.Format(slices.Max(lags))
			s.Charts = append(s.Charts, chartOf("lag of the standby", Seconds, 0, c.Lag))
		}
		backup := noValue // the view does not know the backups of a claim that is gone
		if v.Now != nil && c.State != "" {
			backup = age(v.Now, c.LastBackup)
		}
		s.Figures = []Figure{
			{"size", Bytes.ifRecorded(c.Size, float64(c.SizeBytes))},
			{"change", change(Line{Values: c.Size}.Recorded())},
			{"standby lag", lag},
			{"last backup", backup},
		}
		list = append(list, s)
	}
	return list
}

// change returns the difference between the last size and the first.
func change(sizes []float64) string {
	if len(sizes) < 2 {
		return noValue
	}
	grown := sizes[len(sizes)-1] - sizes[0]
	if grown == 0 {
		return "none"
	}
	if grown < 0 {
		return "-" + Bytes.Format(-grown)
	}
	return "+" + Bytes.Format(grown)
}
