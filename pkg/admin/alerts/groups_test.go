package alerts

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// workloadsDown returns an observation in which some workloads lack a class, and optionally another one crashes.
func workloadsDown(lackingClass int, oneCrashes bool) observation {
	s := survey{Checked: []health.Code{issue.WorkloadDown}}
	add := func(name, cause string) {
		p := health.Problem{Code: issue.WorkloadDown, Object: "Deployment/shop/" + name, Severity: health.Warning}
		p.Cause = "Deployment shop/" + name + " is down: " + cause
		s.Alerts = append(s.Alerts, raised("", []health.Problem{p})...)
		s.Alerts[len(s.Alerts)-1].Root = cause
	}
	for i := range lackingClass {
		add(fmt.Sprint("app", i), "the class does not exist")
	}
	if oneCrashes {
		add("zoo", "it keeps crashing")
	}
	return observation{survey: s}
}

func TestOneCauseIsOneMessageWithACount(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	for _, down := range []int{5, 20, 20, 20, 12, 0, 0, 0} { // they fail and recover one after the other
		s.minute(workloadsDown(down, false))
	}
	got := s.messages()
	if len(got) != 2 {
		t.Fatalf("got %q, want a start and an end", got)
	}
	for i, state := range []string{"WARNING", "RESOLVED"} {
		hasCauseOnce := strings.Count(got[i], "the class does not exist") == 1
		hasAllTags := strings.Count(got[i], "["+state+" workload-down Deployment/shop/app") == 20
		if !hasCauseOnce || !hasAllTags || !strings.Contains(got[i], "and 19 other workloads") {
			t.Errorf("got %s", got[i])
		}
	}
}

func TestLargeGroupHidesNoOtherCause(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertText)
	s.minute(workloadsDown(300, true))
	s.minute(workloadsDown(300, true))
	got := strings.Join(s.messages(), "")
	if len(got) > 2000 || !strings.Contains(got, "and 299 other workloads") || !strings.Contains(got, "it keeps crashing\n") {
		t.Errorf("got %s", got)
	}
}

func TestAlertmanagerGetsEachAlertOfAGroup(t *testing.T) {
	t.Parallel()
	s := newStory(t, config.AlertAlertmanager)
	s.minute(workloadsDown(20, false))
	s.minute(workloadsDown(20, false))
	var got []postableAlert
	if err := json.Unmarshal([]byte(s.messages()[0]), &got); err != nil || len(got) != 20 {
		t.Errorf("got %d alerts, %v", len(got), err)
	}
}
