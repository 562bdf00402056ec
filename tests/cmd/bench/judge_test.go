package main

import "testing"

func TestJudgeIsNotMeasuredWithBadVerdicts(t *testing.T) {
	t.Parallel()
	c := &judgedCluster{sites: 2}
	for applications, valid := range map[string]bool{
		`{"sites": {"total": 2}, "workloads": {"total": 2}, "claims": {"total": 2}}`:                    true,
		`{"sites": {"total": 2, "notReady": ["a"]}, "workloads": {"total": 2}, "claims": {"total": 2}}`: false,
		`{"sites": {"total": 2}, "workloads": {"total": 2}, "claims": {"total": 1}}`:                    false,
		`{"unknown": "the API does not respond"}`:                                                       false,
	} {
		if err := c.checkStatus([]byte(`{"cluster": {"applications": ` + applications + `}}`)); (err == nil) != valid {
			t.Errorf("the status %s gives %v", applications, err)
		}
	}
}

func TestJudgeIsNotMeasuredWithoutRequestsToStandIns(t *testing.T) {
	t.Parallel()
	before := standInRequests{connections: 100, summaries: 1, heartbeats: 1}
	for after, valid := range map[standInRequests]bool{
		{connections: 400, summaries: 4, heartbeats: 3}: true,
		{connections: 399, summaries: 4, heartbeats: 3}: false,
		{connections: 400, summaries: 3, heartbeats: 3}: false,
		{connections: 400, summaries: 4, heartbeats: 1}: false,
	} {
		if err := after.checkSince(before, 20, 3); (err == nil) != valid {
			t.Errorf("the requests %+v give %v", after, err)
		}
	}
}
