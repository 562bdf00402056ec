package sample

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestVerdictOfAServiceDecidesAboutItsMinute(t *testing.T) {
	broker := record.Key{Kind: period.KindService, Name: "Service/home/broker"}
	for name, c := range map[string]struct {
		state         issue.State
		redundant     bool
		seconds, down uint64
		concerns      int
	}{
		"it works":           {issue.Ready, false, 60, 0, 0},
		"it refuses":         {issue.Failing, false, 60, 60_000, 1},
		"its workload fails": {issue.Failing, true, 60, 60_000, 0},
		"it is sandboxed":    {issue.Unchecked, false, 0, 0, 0},
	} {
		v := issue.Verdict{Category: issue.Service, Kind: "Service", Namespace: "home", Name: "broker", State: c.state, Redundant: c.redundant}
		if c.state == issue.Failing {
			v.Issues = []issue.Issue{{Judgement: issue.Judgement{Summary: "Service home/broker refuses connections"}}}
		}
		p := pass{cells: record.Cells{}, things: map[record.Key]period.Thing{}}
		p.States = map[record.Key]period.State{}
		p.Present.Now = new(period.Now)
		p.addVerdicts(issue.Verdicts{v})
		p.addServices(issue.Verdicts{v})
		cell := p.cells.Of(broker)
		if cell.Seconds != c.seconds || cell.DownMillis != c.down || len(p.Present.Now.Attention) != c.concerns || len(p.Present.Services) != 1 {
			t.Errorf("%s: got %+v and %+v", name, cell, p.Present.Now.Attention)
		}
	}
}

func TestServiceIsNotNewAfterAMinuteWithoutPods(t *testing.T) {
	broker := issue.Verdict{Category: issue.Service, Kind: "Service", Namespace: "home", Name: "broker", State: issue.Ready}
	p := pass{firstStarts: map[record.Key]time.Time{}}
	p.Cluster.Services = []corev1.Service{{ObjectMeta: metav1.ObjectMeta{Namespace: "home", Name: "broker"}}}
	for _, list := range []issue.Verdicts{{broker}, nil, {broker}} {
		p.before = p.after
		p.findFirstStarts(list)
	}
	if len(p.firstStarts) > 0 {
		t.Errorf("new are %v", p.firstStarts)
	}
}

func TestNewServiceThatRefusesIsNotStarting(t *testing.T) {
	broker := record.Key{Kind: period.KindService, Name: "Service/home/broker"}
	p := pass{Input: cluster(0), firstStarts: map[record.Key]time.Time{broker: noon}}
	if got := p.recordedState(broker, period.Failing); got != period.Failing {
		t.Errorf("it is recorded as %s", got)
	}
}
