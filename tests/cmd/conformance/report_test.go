package main

import (
	"regexp"
	"strings"
	"testing"
)

const junit = `<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="6"><testsuite name="Kubernetes e2e suite">
<testcase name="[SynchronizedBeforeSuite]" status="passed" time="1"></testcase>
<testcase name="[It] [sig-apps] Job should run [Conformance]" status="passed" time="5"></testcase>
<testcase name="[It] [sig-node] Pods should start [Conformance]" status="passed" time="5"></testcase>
<testcase name="[It] [sig-node] Pods should stop [Conformance]" status="timedout" time="5"><failure type="timedout"></failure></testcase>
<testcase name="[It] [sig-node] Pods are slow" status="skipped" time="0"><skipped message="skipped"></skipped></testcase>
</testsuite></testsuites>`

func TestReportCountsTestsByGroup(t *testing.T) {
	t.Parallel()
	r, err := parseReport([]byte(junit))
	if err != nil {
		t.Fatal(err)
	}
	table := regexp.MustCompile(` +`).ReplaceAllString(r.table(), " ")
	for _, want := range []string{"| sig-apps | 1 | 0 |", "| sig-node | 1 | 1 |", "| all | 2 | 1 |", "Failed: [sig-node] Pods should stop [Conformance]"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
	if err := r.err(false); err == nil || err.Error() != "1 tests failed" {
		t.Errorf("the result is %v", err)
	}
}

func TestCompleteRunNeedsAllTests(t *testing.T) {
	t.Parallel()
	r := report{groups: map[string]counts{"sig-apps": {passed: 3}}, wanted: 4}
	if err := r.err(true); err == nil || !strings.Contains(err.Error(), "requires 4") {
		t.Errorf("the result is %v", err)
	}
	if err := r.err(false); err != nil {
		t.Errorf("a part of the tests passed, but the result is %v", err)
	}
	if (report{}).err(false) == nil {
		t.Error("a run without tests has passed")
	}
}
