package main

import (
	"context"
	"fmt"

	"github.com/kelp-project/kelp/tests/internal/faults"
	"github.com/kelp-project/kelp/tests/internal/results"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// outageRow is a row of the table of outages.
type outageRow string

const (
	twoTiers     outageRow = "a node dies; a site with replicas calls a backend by its Service name"
	loadBalancer outageRow = "the same through a LoadBalancer Service"
	withoutAPI   outageRow = "the same while the API is down"
	oneReplica   outageRow = "a node dies with the only replica of a stateless application"
	grownCluster outageRow = "a node dies; two replicas were deployed before the other servers joined"
	heldOpen     outageRow = "a node dies with a pod to which a client holds a connection; from the first page of its replacement"
	powerCut     outageRow = "all nodes lose power, and one stays off; from the first page"
	plainReboot  outageRow = "`systemctl reboot`, with replicas on other nodes"
	kelpReboot   outageRow = "`kelp node reboot`, with all replicas on that node"
)

// OutageFigures are what visitors saw of events on the leader, and on another server.
type OutageFigures struct {
	Leader   map[outageRow]website.Outage `json:"leader"`
	Follower map[outageRow]website.Outage `json:"follower"`
}

func (f *OutageFigures) table() string {
	text := "| event | the node is not the leader | the node is the leader |\n|---|---|---|\n"
	rows := []outageRow{twoTiers, loadBalancer, withoutAPI, oneReplica, heldOpen, grownCluster}
	for _, fault := range faults.All {
		rows = append(rows, rowOf(fault))
	}
	for _, row := range append(rows, powerCut, plainReboot, kelpReboot) {
		text += fmt.Sprintf("| %s | %s | %s |\n", row, f.Follower[row], f.Leader[row])
	}
	return text
}

// outages measures and prints the table of outages, which has a page of its own.
func (b *bench) outages(ctx context.Context, report *Report) (err error) {
	report.Outages, err = b.measureOutages(ctx, "", outageCluster.events)
	fmt.Println(report.Outages.table())
	if err != nil || report.Quick {
		return err
	}
	return results.WriteSection(benchmarksPage, "make bench", report.Outages.table()+"\n"+report.header())
}
