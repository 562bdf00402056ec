package copies

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// fates describes the fates of the entries and the backups.
func (p *claimPast) fates() string {
	var parts []string
	for id, fate := range Fates(p.Facts, List(p.Facts)) {
		text := fmt.Sprint(id.Kind, " ", id.Name, ": ", fate.Kind, " ", fate.Why)
		if fate.LeftSeconds > 0 {
			text += fmt.Sprintf(" %dd", fate.Left()/day)
		}
		parts = append(parts, text)
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

func (p *claimPast) pending() {
	p.claim().Spec.VolumeName = ""
	delete(p.Volumes, testVolume)
}

// moved adds the source of a move of the current volume.
func (p *claimPast) moved() {
	d := p.deleted("1", "other", 9*day, 2*day)
	d.Reason = volumedir.VolumeMoved
	d.MovedTo = "home"
	d.Move = "move"
}

func (p *claimPast) confirm(arrived bool) {
	present := standby.Survey{Volumes: map[string]string{testVolume + "_shop_db": ""}}
	p.Retention.Surveys = map[string]Survey{"home": {Survey: present, Arrivals: map[string]bool{"move": arrived}}}
}

func (p *claimPast) backedUpTwice() {
	p.backedUp("1", 9*day, 2*day)
	r := p.Repositories["1"]
	r.Backups = append(r.Backups, repository.Backup{ID: "2", Set: "set-2", Time: p.Now.Add(-day), Bytes: 1})
	p.Repositories["1"] = r
}

func TestFatesOfCopies(t *testing.T) {
	t.Parallel()
	old := func(p *claimPast) *job.Deleted { return p.deleted("a", "home", 99*day, 2*day) }
	for name, c := range map[string]struct {
		past func(*claimPast)
		want string
	}{
		"a deleted claim":      {func(p *claimPast) { old(p); p.withoutClaim() }, "trash a: spare deleted 5d"},
		"after its time":       {func(p *claimPast) { p.deleted("a", "home", 99*day, 7*day); p.withoutClaim() }, "trash a: expired deleted"},
		"a node's own setting": {func(p *claimPast) { old(p); p.withoutClaim(); p.Retention.KeepOn = map[string]time.Duration{"home": 0} }, "trash a: expired deleted"},
		"replaced data":        {func(p *claimPast) { old(p).Reason = volumedir.DataReplaced }, "trash a: spare replaced 5d"},
		"data of a lost node":  {func(p *claimPast) { old(p).Reason = volumedir.NodeLost }, "trash a: keep diverged"},
		"an unknown reason":    {func(p *claimPast) { old(p).Reason = "later"; p.withoutClaim() }, "trash a: keep unreadable"},
		"a claim waits":        {func(p *claimPast) { old(p); p.backedUp("a", 99*day, 3*day); p.pending() }, "backup a: keep awaited, trash a: keep awaited"},
		"a claim is empty":     {func(p *claimPast) { old(p); p.backedUp("a", 99*day, 3*day) }, "backup a: keep lacked, trash a: keep lacked"},
		"two losses":           {func(p *claimPast) { old(p); p.deleted("b", "home", 199*day, 100*day); p.pending() }, "trash a: keep awaited, trash b: keep awaited"},
		"a restored cluster":   {func(p *claimPast) { p.deleted("1", "home", 99*day, 8*day); p.Retention.Restored = p.Now }, "trash 1: keep claim-is-back"},

		"a confirmed move":                 {func(p *claimPast) { p.moved(); p.confirm(true) }, "trash 1: spare superseded 5d"},
		"a silent target":                  {func(p *claimPast) { p.moved() }, "trash 1: keep out-of-reach"},
		"a target that has gone back":      {func(p *claimPast) { p.moved(); p.confirm(false) }, "trash 1: keep diverged"},
		"the last copy of a deleted claim": {func(p *claimPast) { p.moved(); p.withoutClaim() }, "trash 1: keep last-of-deleted 12d"},

		"backups without snapshots": {(*claimPast).backedUpTwice, "backup 1: expired superseded, backup 2: keep newest"},
		"a backup in a snapshot": {func(p *claimPast) {
			p.backedUpTwice()
			p.Retention.Sets = map[string]bool{"set-1": true}
		}, "backup 1: keep in-snapshot, backup 2: keep newest"},
		"backups of a deleted claim": {func(p *claimPast) { p.backedUpTwice(); p.withoutClaim() }, "backup 1: expired released, backup 2: expired released"},
		"a claim that is being restored": {func(p *claimPast) {
			p.backedUpTwice()
			p.withoutClaim()
			p.Retention.Transferring = map[string]bool{"shop/db": true}
		}, "backup 1: keep in-transfer, backup 2: keep in-transfer"},
	} {
		p := newClaimPast()
		c.past(p)
		if got := p.fates(); got != c.want {
			t.Errorf("%s: the fates are %q, want %q", name, got, c.want)
		}
	}
}
