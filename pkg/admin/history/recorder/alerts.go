package recorder

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

// alertFacts returns the start and the end of each alert, with their own times.
func alertFacts(list []alerts.Entry) (facts []timeline.Fact) {
	for _, a := range list {
		k := subjectOf(a)
		e := period.Event{Time: a.Started, Type: period.EventAlert, Kind: k.Kind, Name: k.Name, Severity: period.Severity(a.Severity)}
		e.Text = timeline.AlertText(string(a.Code), a.Text)
		aspect := string(a.Code) + " " + a.Object
		facts = append(facts, timeline.Fact{Event: e, Aspect: aspect, Value: fmt.Sprint(a.Started.Unix()), Notable: true})
		if a.Ended.IsZero() {
			continue
		}
		e.Time = a.Ended
		e.Severity = period.Info
		e.Text = timeline.AlertEndText(string(a.Code))
		facts = append(facts, timeline.Fact{Event: e, Aspect: "end " + aspect, Value: fmt.Sprint(a.Ended.Unix()), Notable: true})
	}
	return facts
}

// subjectOf returns the thing that an alert is about.
func subjectOf(a alerts.Entry) record.Key {
	k := record.Key{Name: a.Object}
	ofVolume := strings.HasPrefix(string(a.Code), "volume-") || strings.HasPrefix(string(a.Code), "standby-")
	switch slashes := strings.Count(a.Object, "/"); {
	case a.Node != "":
		k = record.Key{Kind: period.KindNode, Name: a.Node}
	case a.Code == issue.NodeLost, a.Code == issue.NodePressure, a.Code == issue.EtcdMemberFailing, a.Code == health.DiskFilling:
		k.Kind = period.KindNode
		k.Name = k.Node()
	case a.Code == issue.SiteDown:
		k.Kind = period.KindSite
	case a.Code == issue.ServiceDown:
		k.Kind = period.KindService
	case slices.Contains([]health.Code{issue.WorkloadDown, issue.WorkloadUnstable, issue.RolloutStuck, issue.JobFailed, issue.CronJobFailing}, a.Code):
		k.Kind = period.KindWorkload
	case slashes == 1 && ofVolume:
		k.Kind = period.KindClaim
	}
	return k
}
