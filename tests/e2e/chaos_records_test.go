//go:build e2e

package e2e

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	recordsClaim = "keep/records"
	acksDir      = "/var/lib/acks"
	trashDir     = scenario.DataDir + "/storage/.trash"
)

// recordsWriter appends records to its volume, and acknowledges each in a file of its node. Without a
// grace period, it still writes when its pod is gone. A record has 16 bytes, so that it never spans two
// pages, and no reader sees a part of it.
const recordsWriter = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: records
  namespace: keep
  annotations: {volume.kubernetes.io/selected-node: chaos-agent}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Mi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: records, namespace: keep}
spec:
  selector: {matchLabels: {app: records}}
  template:
    metadata: {labels: {app: records}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: writer
        image: ` + scenario.WebImage + `
        imagePullPolicy: Never
        command:
        - sh
        - -ec
        - |
          run=$(cut -c1-8 /proc/sys/kernel/random/uuid) number=100000
          while :; do
            number=$((number + 1))
            echo $run-$number >>/data/records
            echo $run-$number >>/acks/records
            usleep 100000
          done
        volumeMounts: [{name: data, mountPath: /data}, {name: acks, mountPath: /acks}]
      volumes:
      - {name: data, persistentVolumeClaim: {claimName: records}}
      - {name: acks, hostPath: {path: ` + acksDir + `, type: DirectoryOrCreate}}
`

// record is the ID of one run of the writer's container, and a number.
type record string

var validRecord = regexp.MustCompile(`^[0-9a-f]{8}-[0-9]{6}$`)

func (r record) run() string { return string(r[:8]) }

func parseRecords(t *testing.T, text string) (records []record) {
	t.Helper()
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		if !validRecord.MatchString(line) {
			t.Fatalf("record %d is damaged: %q", len(records)+1, line)
		}
		records = append(records, record(line))
	}
	return records
}

// runsOf returns the runs that have written the records.
func runsOf(records []record) map[string]bool {
	runs := map[string]bool{}
	for _, r := range records {
		runs[r.run()] = true
	}
	return runs
}

// expectRecords fails the test unless got has each record of want, and no record twice.
func expectRecords(t *testing.T, where string, got, want []record) {
	t.Helper()
	found := map[record]bool{}
	for _, r := range got {
		if found[r] {
			t.Fatalf("%s has the record %s twice", where, r)
		}
		found[r] = true
	}
	lost := slices.DeleteFunc(slices.Clone(want), func(r record) bool { return found[r] })
	if len(lost) > 0 {
		t.Fatalf("%s lacks %d of %d acknowledged records, from %s to %s", where, len(lost), len(want), lost[0], lost[len(lost)-1])
	}
}

// chaosVolume is what the test knows about the volume of the writer.
type chaosVolume struct {
	node *scenario.Server
	// undone are the runs that wrote to a restored backup. An undelete has moved that to the trash.
	undone map[string]bool
}

// acknowledged returns the records that the volume must have.
func (c *chaos) acknowledged(t *testing.T) (all []record) {
	t.Helper()
	for _, s := range slices.Concat(c.servers, c.spare, []*scenario.Server{c.agent}) {
		all = append(all, acknowledgedOn(t, s)...)
	}
	return slices.DeleteFunc(all, func(r record) bool { return c.volume.undone[r.run()] })
}

func acknowledgedOn(t *testing.T, s *scenario.Server) []record {
	t.Helper()
	return parseRecords(t, s.MustShell(t, "test ! -e "+acksDir+"/records || cat "+acksDir+"/records"))
}

// awaitRecord waits until the writer acknowledges another record on the node of the volume.
func (c *chaos) awaitRecord(t *testing.T) {
	t.Helper()
	before := len(acknowledgedOn(t, c.volume.node))
	hosts.Eventually(t, 3*scenario.PodUp, "the writer acknowledges a record on "+c.volume.node.Name, func(context.Context) error {
		if len(acknowledgedOn(t, c.volume.node)) == before {
			return errors.New("there is no new one")
		}
		return nil
	})
}

// readRecords returns the records that the writer sees in the cluster of a server.
func readRecords(t *testing.T, s *scenario.Server) []record {
	t.Helper()
	var text string
	hosts.Eventually(t, 3*scenario.PodUp, "the writer reads its volume", func(ctx context.Context) (err error) {
		text, err = s.Kubectl(ctx, "-n", "keep", "exec", "deployment/records", "--", "cat", "/data/records")
		return err
	})
	return parseRecords(t, text)
}

// checkRecords checks that the writer runs, and that its volume has every acknowledged record.
func (c *chaos) checkRecords(t *testing.T, s *scenario.Server) {
	t.Helper()
	c.awaitRecord(t)
	want := c.acknowledged(t)
	got := readRecords(t, s)
	expectRecords(t, "the volume", got, want)
	for run := range runsOf(got) {
		if c.volume.undone[run] {
			t.Fatalf("the volume has records of the run %s, which wrote to other data", run)
		}
	}
}
