package setup

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
)

func TestRepetitionLeavesOffWhatIsOff(t *testing.T) {
	t.Parallel()
	s := newServer(t, "", nil)
	connect := kinetest.Start(t)
	c := Cluster{documents: state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})}
	run := func(flags map[string][]string) config.Snapshots {
		repeated, err := c.WasSetUp(t.Context(), s.Source.File)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.write(mustPlan(t, Request{Current: s.Running(), Place: "/mnt", Flags: flags, Repeated: repeated})); err != nil {
			t.Fatal(err)
		}
		return s.Running().Snapshots
	}
	run(map[string][]string{"snapshot-volumes": {"false"}, "snapshot-disable": {"true"}})
	if got := run(nil); got.Volumes || !got.Disable {
		t.Errorf("without a record, a repetition gives %+v", got)
	}
	for _, applied := range []bool{true, false} {
		if err := c.recordRun(t.Context(), applied); err != nil {
			t.Fatal(err)
		}
		if got := run(nil); got.Volumes || got.Disable != applied {
			t.Errorf("after a run that has applied its settings (%t), a repetition gives %+v", applied, got)
		}
	}
}

func TestRedirectedSheetSurvivesUnfinishedRepetition(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	run := func(finished ...Sheet) string {
		file, err := os.Create(dir + "/recovery.txt")
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		out, failed := OpenSheet(config.Paths{Epoch: dir + "/epoch"}, "", file, io.Discard)
		for _, sheet := range finished {
			failed = errors.Join(failed, out.print(sheet))
		}
		text, err := os.ReadFile(file.Name())
		if err := errors.Join(failed, err); err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	first := run(Sheet{onDataDisk: []string{"one"}})
	if !strings.Contains(first, "On one, this directory is on the same disk") {
		t.Errorf("the sheet lacks the warning:\n%s", first)
	}
	if got := run(); got != first {
		t.Errorf("an unfinished setup leaves %q", got)
	}
	if got := run(Sheet{}); got != (Sheet{}).String() {
		t.Errorf("a finished setup leaves %q", got)
	}
}
