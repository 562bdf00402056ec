package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes"
)

var twoSets = []volumes.Set{{Name: "volumes-1", Standalone: true}, {Name: "scheduled-1"}}

func TestForgetLeavesVolumesOfSnapshotsAlone(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		names string
		force bool
		want  string // in the error
	}{
		{"volumes-1", false, "<nil>"},
		{"volumes-1 scheduled-1", false, "scheduled-1 belong to a snapshot"},
		{"scheduled-1", true, "<nil>"},
		{"typo", true, `no backup "typo"`},
	} {
		err := checkForget(twoSets, strings.Fields(c.names), c.force)
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) {
			t.Errorf("%s with force %t: %v", c.names, c.force, err)
		}
	}
}

func TestVerifyFailsForSnapshotWhoseVolumesAreGone(t *testing.T) {
	t.Parallel()
	if err := checkSetsExist(twoSets, []string{"scheduled-1"}); err != nil {
		t.Error(err)
	}
	if err := checkSetsExist(twoSets, []string{"scheduled-1", "scheduled-2"}); err == nil || !strings.Contains(err.Error(), "scheduled-2 were not verified") {
		t.Errorf("the error is %v", err)
	}
}
