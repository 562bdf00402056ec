package timeline

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

func TestOnlyChangesAreEvents(t *testing.T) {
	now := time.Now()
	line, _ := Resume(nil, true, now)
	var got []string
	for _, value := range []string{"ready", "ready", "", "ready", "failing", "unlisted", "failing", "deleted", "ready"} {
		facts := []Fact{{Event: period.Event{Text: value}, Value: value, Notable: value != "ready", Loss: "gone"}}
		if value == "unlisted" || value == "deleted" {
			facts = nil
		}
		for _, e := range line.Observe(facts, value != "unlisted", now) {
			got = append(got, e.Text)
		}
	}
	if !slices.Equal(got, []string{"failing", "gone"}) {
		t.Errorf("events: %q", got)
	}
}

func TestOldMarksCountOnlyIfNoServerIsMissing(t *testing.T) {
	now := time.Now()
	before, _ := Resume(nil, true, now)
	before.Observe([]Fact{{Value: "first boot"}}, true, now)
	for _, complete := range []bool{true, false} {
		after, _ := Resume([]record.Extract{{Last: 1}, {Last: record.MinuteOf(now) - 60, Marks: before.Marks()}}, complete, now)
		if got := after.Observe([]Fact{{Value: "second boot"}}, true, now); (len(got) == 1) != complete {
			t.Errorf("complete is %v: %v", complete, got)
		}
	}
}

func TestDeletionIsAnEventAlsoAfterARestart(t *testing.T) {
	now := time.Now()
	host := Host("Ingress/shop/web", "shop.test")
	var marks record.Marks
	var got []string
	for _, facts := range [][]Fact{{host, {Value: "failing", Loss: "gone"}}, nil, nil, {host}} {
		line, _ := Resume([]record.Extract{{Last: 1, Marks: marks}}, true, now)
		for _, e := range line.Observe(facts, true, now) {
			got = append(got, fmt.Sprint(e.Name, " ", e.Text, " ", e.Time.Equal(now)))
		}
		marks = line.Marks()
		if !host.In(marks) {
			t.Errorf("the host name no longer leads to the site: %v", marks)
		}
	}
	if !slices.Equal(got, []string{" gone true", "Ingress/shop/web no longer serves shop.test true", "Ingress/shop/web serves shop.test again true"}) {
		t.Errorf("events: %q", got)
	}
}

func TestOnlyTheNewestFormerHostsStay(t *testing.T) {
	line, _ := Resume(nil, true, time.Now())
	for i := range int64(maxFormerHosts + 2) {
		line.Observe([]Fact{Host("site", fmt.Sprint(i))}, true, time.Unix(i, 0))
	}
	if marks := line.Marks(); len(marks) != maxFormerHosts+1 || Host("site", "0").In(marks) {
		t.Errorf("marks: %v", marks)
	}
}
