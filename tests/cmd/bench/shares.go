package main

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"k8s.io/component-base/metrics/testutil"
)

// Shares tells where the time of a loaded server goes.
type Shares struct {
	// Daemon and Kwok are the CPU time of kelp and of the fake nodes, in percent of a core.
	Daemon float64 `json:"kelpPercentOfOneCore"`
	Kwok   float64 `json:"kwokPercentOfOneCore"`
	// Queue and Datastore are the percent of their time that API requests wait for API priority and
	// fairness, and for the datastore.
	Queue     float64 `json:"queuePercentOfRequestTime"`
	Datastore float64 `json:"datastorePercentOfRequestTime"`
}

// spent contains the seconds that were used until a time.
type spent struct {
	at                         time.Time
	daemon, kwok               float64
	requests, queue, datastore float64
}

func (m *subject) spent(ctx context.Context) (spent, error) {
	text, err := m.apiMetrics(ctx)
	if err != nil {
		return spent{}, err
	}
	s, err := parseSpent(text)
	if err != nil {
		return s, err
	}
	processes, err := m.processes(ctx)
	for _, p := range processes {
		switch p.group {
		case "daemons":
			s.daemon += p.ticks / 100
		case "kwok":
			s.kwok += p.ticks / 100
		}
	}
	s.at = time.Now()
	return s, err
}

func parseSpent(text []byte) (s spent, err error) {
	families, err := testutil.TextToMetricFamilies(bytes.NewReader(text))
	if err != nil {
		return s, fmt.Errorf("parse metrics of the API server: %w", err)
	}
	sum := func(name string) (seconds float64) {
		for _, metric := range families[name].GetMetric() {
			if !kindOf(metric.GetLabel()).lasts() {
				seconds += metric.GetHistogram().GetSampleSum()
			}
		}
		return seconds
	}
	return spent{
		requests: sum(latencyMetric), queue: sum("apiserver_flowcontrol_request_wait_duration_seconds"),
		datastore: sum("etcd_request_duration_seconds"),
	}, nil
}

// since returns the shares of the time since an earlier reading.
func (s spent) since(before spent) Shares {
	seconds, requests := s.at.Sub(before.at).Seconds(), s.requests-before.requests
	return Shares{
		Daemon: 100 * (s.daemon - before.daemon) / seconds, Kwok: 100 * (s.kwok - before.kwok) / seconds,
		Queue: 100 * (s.queue - before.queue) / requests, Datastore: 100 * (s.datastore - before.datastore) / requests,
	}
}
