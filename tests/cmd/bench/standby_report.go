package main

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/tests/internal/results"
)

// StandbyFigures describe PostgreSQL with a standby copy.
type StandbyFigures struct {
	Follower Takeover `json:"follower"`
	Leader   Takeover `json:"leader"`
	// Move is the outage of a move to the standby.
	Move float64 `json:"moveSeconds"`

	Without    CopyCost `json:"without"`
	OneVolume  CopyCost `json:"oneVolume"`
	TenTimes   CopyCost `json:"tenTimesTheSize"`
	TenVolumes CopyCost `json:"tenVolumes"`

	// These are transactions a second of pgbench.
	OnDisk      float64 `json:"onDisk"`
	OnBtrfs     float64 `json:"onBtrfs"`
	WithStandby float64 `json:"withStandby"`
}

// Takeover is what a client saw of the death of the database's machine.
type Takeover struct {
	Outage float64 `json:"outageSeconds"`
	Lost   float64 `json:"lostSeconds"`
}

// CopyCost is what kelp uses on all servers together. CPU times are in percent of a core.
type CopyCost struct {
	Kelp     float64 `json:"kelp"`
	Children float64 `json:"children"`
	Memory   float64 `json:"anonymousMegabytes"`
}

func (f *StandbyFigures) table() string {
	text := "| PostgreSQL under 50 transactions a second | result |\n|---|---|\n"
	row := func(name, format string, args ...any) {
		text += "| " + name + " | " + fmt.Sprintf(format, args...) + " |\n"
	}
	cost := func(name string, c CopyCost) {
		row(name, "%+.1f in btrfs, %+.1f in kelp", c.Children-f.Without.Children, c.Kelp-f.Without.Kelp)
	}
	row("its machine dies: until a client with a connection pool is served", "%.0f s; %.0f s if it was the leader", f.Follower.Outage, f.Leader.Outage)
	row("acknowledged writes that are lost", "%.1f s; %.1f s", f.Follower.Lost, f.Leader.Lost)
	row("a move to its standby, with 2 GB: time without writes", "%.0f s", f.Move)
	cost("CPU for the copies, all servers together, % of a core", f.OneVolume)
	cost("the same with ten times the size", f.TenTimes)
	cost("the same with ten volumes that change", f.TenVolumes)
	row("memory of kelp, all servers together", "%+.0f MB, of %.0f", f.OneVolume.Memory-f.Without.Memory, f.Without.Memory)
	row("highest rate of transactions with btrfs in a file", "%.0f %% of that on the machine's own file system", 100*f.OnBtrfs/f.OnDisk)
	row("the same with a standby", "%.0f %%", 100*f.WithStandby/f.OnDisk)
	return text
}

// standby measures and prints the table of standby copies, which is next to that of outages.
func (b *bench) standby(ctx context.Context, report *Report) (err error) {
	report.Standby, err = b.measureStandby(ctx)
	fmt.Println(report.Standby.table())
	if err != nil || report.Quick {
		return err
	}
	return results.WriteSection(benchmarksPage, "make bench ONLY=standby", report.Standby.table()+"\n"+report.header())
}
