package alerts

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
)

func TestFailingMemberOfRunningServerHasAlert(t *testing.T) {
	t.Parallel()
	running := observe.Machine{Name: "two", Server: true}
	failing := observe.Evidence{Datastore: observe.Datastore{Members: []voters.Member{{Name: "two", Problem: "has no leader"}}}}
	unread := observe.Evidence{Datastore: observe.Datastore{Err: "timeout"}}
	s := newStory(t, config.AlertText)
	for i, step := range []struct {
		seen observation
		want string
	}{
		{observed(failing, downServer("two")), ""},
		{observed(failing, running), "ERROR"},
		{observed(unread, running), ""},
		{observed(failing, downServer("two")), ""},
		{observed(observe.Evidence{}, running), "RESOLVED"},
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
