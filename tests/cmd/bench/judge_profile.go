package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/pprof/profile"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// JudgeShares are parts of a CPU profile of kelp, in percent of a core.
type JudgeShares struct {
	// Own is the time of the components alerts and history, and of the goroutines that they start.
	Own float64 `json:"own"`
	// Lists is the time in which the API server answers lists. On an idle server, these components send most of them.
	Lists   float64 `json:"lists"`
	Process float64 `json:"process"`
}

// listHandler is the function of the API server that responds to a list.
const listHandler = "k8s.io/apiserver/pkg/endpoints/handlers.handleList"

func sharesOf(data []byte) (shares JudgeShares, _ error) {
	p, err := profile.ParseData(data)
	if err != nil {
		return shares, fmt.Errorf("parse CPU profile: %w", err)
	}
	for _, sample := range p.Sample {
		const nanoseconds = 1 // the first value is the number of samples
		percent := 100 * float64(sample.Value[nanoseconds]) / float64(p.DurationNanos)
		shares.Process += percent
		components := sample.Label[supervisor.Label]
		switch {
		case slices.Contains(components, names.Alerts), slices.Contains(components, names.History):
			shares.Own += percent
		case servesList(sample):
			shares.Lists += percent
		}
	}
	if shares.Own == 0 || shares.Lists == 0 {
		return shares, errors.New("the CPU profile has no samples of the verdicts or of lists: a label or a function has another name")
	}
	return shares, nil
}

func servesList(sample *profile.Sample) bool {
	for _, location := range sample.Location {
		for _, line := range location.Line {
			if line.Function.Name == listHandler {
				return true
			}
		}
	}
	return false
}
