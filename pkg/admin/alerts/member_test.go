package alerts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

func TestFailingMemberOfRunningServerHasAlert(t *testing.T) {
	t.Parallel()
	running := evidence.Machine{Name: "two", Server: true}
	failing := evidence.Evidence{Datastore: evidence.Datastore{Members: []voters.Member{{Name: "two", Problem: "has no leader"}}}}
	unread := evidence.Evidence{Datastore: evidence.Datastore{Err: "timeout"}}
	s := newStory(t, config.AlertText)
	for i, step := range []struct {
		seen observation
		want string
	}{
		{observed(failing, downServer("two")), ""},
		{observed(failing, running), "ERROR"},
		{observed(unread, running), ""},
		{observed(failing, downServer("two")), ""},
		{observed(evidence.Evidence{}, running), "RESOLVED"},
	} {
		for range 3 {
			s.minute(step.seen)
		}
		got := strings.Join(s.messages(), "")
		if strings.Contains(got, step.want+" etcd-member-failing two") != (step.want != "") {
			t.Errorf("step %d: the receiver got %q, want %q for the member", i, got, step.want)
		}
	}
}
