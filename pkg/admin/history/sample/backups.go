package sample

import (
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/apis"
)

// knownBackups are the backups as they were last listed.
type knownBackups struct {
	period.Backups
	ofClaims map[string]time.Time
}

// listedBackups returns the backups of this observation, or the last known ones if a list has failed.
func (p *pass) listedBackups() *knownBackups {
	if p.Lacks("snapshots") || p.Volumes.Err != "" {
		return p.before.backups
	}
	b := &knownBackups{ofClaims: map[string]time.Time{}}
	b.Scheduled = !backups.Off(p.Evidence)
	b.LastSnapshot = backups.LastSuccess(p.Evidence).UTC()
	if risks := backups.CheckPlace(p.Evidence); len(risks) > 0 {
		b.Risk = risks[0].Text
	}
	for _, s := range p.Volumes.List {
		if s.Last != nil {
			b.ofClaims[s.Claim] = s.Last.Time.UTC()
		}
	}
	return b
}

// showBackups completes the present. While backups are unknown, it withholds the present, which would say
// that there are none.
func (p *pass) showBackups(b *knownBackups) {
	if b == nil {
		p.Present.Now = nil
		return
	}
	p.Present.Now.Backups = b.Backups
	for i, c := range p.Present.Claims {
		p.Present.Claims[i].LastBackup = b.ofClaims[c.Name]
	}
}

func (p *pass) addSnapshots() {
	for _, o := range p.Cluster.Snapshots {
		if o.Status.State != apis.SnapshotGood || o.Spec.Created.IsZero() {
			continue // the verdict about snapshots has it
		}
		e := period.Event{Time: o.Spec.Created, Type: period.EventBackup, Name: "snapshots", Text: "saved " + filepath.Base(o.Spec.Location) + " on " + o.Spec.Node}
		p.Facts = append(p.Facts, timeline.Fact{Event: e, Aspect: o.Name, Value: "saved", Notable: true})
	}
}
