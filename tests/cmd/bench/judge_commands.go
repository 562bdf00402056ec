package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const commandRuns = 5

// CommandCost contains the medians of several runs of a command, in seconds. The CPU time is that of the
// command's own processes.
type CommandCost struct {
	Wall float64 `json:"wallSeconds"`
	CPU  float64 `json:"cpuSeconds"`
}

// measureCommand runs a command of kelp several times, and checks its output in JSON each time.
func (c *judgedCluster) measureCommand(ctx context.Context, command string, check func(output []byte) error) (CommandCost, error) {
	var wall, cpu []float64
	for range commandRuns {
		var stderr bytes.Buffer
		cmd := c.host.Command(ctx, hosts.KelpPath, command, "--output=json")
		cmd.Stderr = &stderr
		began := time.Now()
		output, err := cmd.Output()
		took := time.Since(began)
		if err := errors.Join(err, check(output)); err != nil {
			return CommandCost{}, fmt.Errorf("kelp %s: %w: %s", command, err, &stderr)
		}
		wall = append(wall, took.Seconds())
		cpu = append(cpu, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	}
	return CommandCost{Wall: medianOf(wall), CPU: medianOf(cpu)}, nil
}

// checkWell returns nil if all sites respond, and all verdicts are good.
func (c *judgedCluster) checkWell(ctx context.Context) error {
	if err := c.visitAll(ctx); err != nil {
		return err
	}
	output, err := c.host.Run(ctx, hosts.KelpPath, "status", "--output=json")
	if err != nil {
		return err
	}
	return c.checkStatus([]byte(output))
}

// checkStatus returns nil if the status counts all sites, workloads and claims as ready.
func (c *judgedCluster) checkStatus(output []byte) error {
	var status struct {
		Cluster struct {
			Applications issue.Applications `json:"applications"`
		} `json:"cluster"`
	}
	if err := json.Unmarshal(output, &status); err != nil {
		return fmt.Errorf("parse status: %w", err)
	}
	found := status.Cluster.Applications
	for _, tally := range []issue.Tally{found.Sites, found.Workloads, found.Claims} {
		if tally.Total != c.sites || len(tally.NotReady) > 0 || found.Problems > 0 {
			return fmt.Errorf("want %d ready sites, workloads and claims without problems, but the status has %+v", c.sites, found)
		}
	}
	return nil
}

// checkDoctor returns nil if the doctor has finished, and has found no problem. Test hosts always get warnings.
func checkDoctor(output []byte) error {
	var report struct {
		Findings []issue.Issue `json:"answers"`
		Concerns string        `json:"concerns"`
		Partial  bool          `json:"partial"`
	}
	if err := json.Unmarshal(output, &report); err != nil {
		return fmt.Errorf("parse report of the doctor: %w", err)
	}
	for _, f := range report.Findings {
		if f.Level == issue.Problem {
			return fmt.Errorf("the doctor reports a problem: %s", f.Line())
		}
	}
	if len(report.Findings) == 0 || report.Partial || report.Concerns != "" {
		return fmt.Errorf("the doctor has not found all verdicts good: %s", output)
	}
	return nil
}
