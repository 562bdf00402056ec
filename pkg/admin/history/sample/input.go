package sample

import (
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// Input is what the leader has collected. The maps lack the machines that gave no answer.
type Input struct {
	judge.Result
	// Minute has just ended. From is the first minute that may lack a record.
	Minute record.Minute
	From   record.Minute
	Visits Visits                     // nil if no gateway has answered
	Usage  map[string]Summary         // by node
	Meters map[string][]disks.Reading // by machine
	Slow   map[string]string          // the causes by site
	// Epoch is the last restore of the cluster.
	Epoch fencing.Epoch
	// SilentShare is the share of the gateway's pods whose requests are missing from Visits, from 0 to 1.
	SilentShare float64
}

// Visits has the requests of all gateways, by minute and site.
type Visits map[record.Minute]map[string]*visits.Minute

// Add adds an answer that has arrived at a time. The clock of its gateway can be wrong.
func (v Visits) Add(a visits.Answer, arrived time.Time) {
	shift := record.MinuteOf(arrived) - record.MinuteOf(a.Now)
	for site, minutes := range a.Routes {
		for i := range minutes {
			at := record.Minute(minutes[i].Number) + shift
			if v[at] == nil {
				v[at] = map[string]*visits.Minute{}
			}
			if v[at][site] == nil {
				v[at][site] = new(visits.Minute)
			}
			v[at][site].Add(&minutes[i])
		}
	}
}

// Summary is the part of a kubelet's /stats/summary that the history needs.
type Summary struct {
	Node Stats   `json:"node"`
	Pods []Stats `json:"pods"`
}

// Stats is the usage of a node or a pod.
type Stats struct {
	PodRef struct {
		UID string `json:"uid"`
	} `json:"podRef"`
	CPU    CPU `json:"cpu"`
	Memory struct {
		Bytes uint64 `json:"workingSetBytes"`
	} `json:"memory"`
}

// CPU has the current use of processors, and the total until a time.
type CPU struct {
	Time        time.Time `json:"time"`
	NanoCores   uint64    `json:"usageNanoCores"`
	NanoSeconds uint64    `json:"usageCoreNanoSeconds"`
}

// Result is what an Input means.
type Result struct {
	Samples []record.Sample
	Facts   []timeline.Fact
	// Issues are those that count as incidents. States has the state of each thing with a verdict, except for backups.
	Issues []issue.Issue
	States map[record.Key]period.State
	// Complete is set if a missing fact no longer exists.
	Complete bool
	Present  period.View
	// Claims has the name of the disk of each claim.
	Claims map[string]string
}
