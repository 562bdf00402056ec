package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// judgeSites are the two sizes of the cluster. Each site has a claim and podsOfSite pods.
var judgeSites = [2]int{20, 200}

// JudgeFigures are the costs of the verdicts and the history in a cluster of one size.
type JudgeFigures struct {
	Sites  int         `json:"sites"`
	Idle   JudgeShares `json:"idle"`
	Status CommandCost `json:"status"`
	Doctor CommandCost `json:"doctor"`
}

// judge measures and prints how the costs of the verdicts and the history grow with the cluster.
func (b *bench) judge(ctx context.Context, report *Report) error {
	report.Judge = nil
	for _, sites := range judgeSites {
		fmt.Fprintf(os.Stderr, "measuring a server with %d sites\n", sites)
		f := JudgeFigures{Sites: sites}
		config := "profiling: true\nalerts: {heartbeat: 'http://127.0.0.1:" + heartbeatPort + "/'}\n"
		err := b.on(ctx, hosts.Spec{Name: fmt.Sprint("judge-", sites)}, config, func(m *subject) error { return m.measureJudge(ctx, &f) })
		if err != nil {
			return fmt.Errorf("measure a server with %d sites: %w", sites, err)
		}
		report.Judge = append(report.Judge, f)
	}
	return report.publish("judge", judgeTable(report.Judge[0], report.Judge[1]))
}

func (m *subject) measureJudge(ctx context.Context, f *JudgeFigures) error {
	if err := m.start(ctx, 0); err != nil {
		return err
	}
	c := &judgedCluster{subject: m, sites: f.Sites}
	stop, err := c.startStandIns(ctx)
	if err != nil {
		return err
	}
	defer stop()
	if err := c.deploy(ctx); err != nil {
		return err
	}
	if err := hosts.Until(ctx, stepLimit, c.checkWell); err != nil {
		return fmt.Errorf("wait until all verdicts are good: %w", err)
	}
	if err := hosts.Until(ctx, stepLimit, c.checkQuiet); err != nil {
		return fmt.Errorf("wait until the cluster is idle: %w", err)
	}
	if f.Idle, err = c.measureIdleShares(ctx); err != nil {
		return err
	}
	if f.Status, err = c.measureCommand(ctx, "status", c.checkStatus); err != nil {
		return err
	}
	if f.Doctor, err = c.measureCommand(ctx, "doctor", checkDoctor); err != nil {
		return err
	}
	return c.visitAll(ctx)
}

// checkQuiet returns nil if the datastore gets hardly more writes than the leases of the nodes cause. The
// controllers continue to write events for some time after the last pod is ready.
func (c *judgedCluster) checkQuiet(ctx context.Context) error {
	const leaseInterval, otherWrites = 10 * time.Second, 10
	before, err := c.revision(ctx)
	if err != nil {
		return err
	}
	if err := pause(ctx, leaseInterval); err != nil {
		return err
	}
	after, err := c.revision(ctx)
	if err == nil && after-before > int64(2*c.nodes()+otherWrites) {
		return fmt.Errorf("the datastore got %d writes in %s", after-before, leaseInterval)
	}
	return err
}

// measureIdleShares profiles whole minutes, so that the profile contains the same number of passes of the history
// in each run. It fails unless the stand-ins have served each of these passes.
func (c *judgedCluster) measureIdleShares(ctx context.Context) (JudgeShares, error) {
	window := max(3*c.idle, time.Minute)
	before := c.standIns.requests()
	profile, err := c.client.CoreV1().RESTClient().Get().AbsPath("/debug/pprof/profile").Param("seconds", fmt.Sprint(window.Seconds())).DoRaw(ctx)
	if err != nil {
		return JudgeShares{}, fmt.Errorf("get CPU profile: %w", err)
	}
	if err := c.standIns.requests().checkSince(before, c.sites, int(window.Minutes())); err != nil {
		return JudgeShares{}, err
	}
	if err := os.WriteFile(fmt.Sprintf(".build/judge-%d.pprof", c.sites), profile, 0o644); err != nil {
		return JudgeShares{}, fmt.Errorf("save CPU profile: %w", err)
	}
	return sharesOf(profile)
}

var judgeRows = []struct {
	name  string
	value func(JudgeFigures) float64
}{
	{"idle: verdicts and history, % of a core", func(f JudgeFigures) float64 { return f.Idle.Own }},
	{"idle: the API server's work on lists, % of a core", func(f JudgeFigures) float64 { return f.Idle.Lists }},
	{"idle: the whole kelp process, % of a core", func(f JudgeFigures) float64 { return f.Idle.Process }},
	{"`kelp status`: wall time, s", func(f JudgeFigures) float64 { return f.Status.Wall }},
	{"`kelp status`: CPU time, s", func(f JudgeFigures) float64 { return f.Status.CPU }},
	{"`kelp doctor`: wall time, s", func(f JudgeFigures) float64 { return f.Doctor.Wall }},
	{"`kelp doctor`: CPU time, s", func(f JudgeFigures) float64 { return f.Doctor.CPU }},
}

func judgeTable(small, large JudgeFigures) string {
	size := func(f JudgeFigures) string {
		return fmt.Sprintf("%d pods, %d sites, %[2]d claims", f.Sites*podsOfSite, f.Sites)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "| | %s | %s | ratio |\n|---|---|---|---|\n", size(small), size(large))
	for _, row := range judgeRows {
		few, many := row.value(small), row.value(large)
		fmt.Fprintf(&text, "| %s | %.2f | %.2f | %.1f |\n", row.name, few, many, many/few)
	}
	return text.String()
}
