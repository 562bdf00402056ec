package volumelist

import (
	"context"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Copy is a copy of a claim's data, as kelp volume list prints it. The fields of Backup and the repository
// are set only for a backup, except for the time and the size.
type Copy struct {
	volumes.Backup
	Kind       copies.Kind      `json:"kind"`
	State      copies.State     `json:"state"`
	Claim      string           `json:"claim"`
	Repository volumes.Location `json:"repository"`
	Volume     string           `json:"volume"`
	// Origin is the volume in which the data began. Copies with another one are of another installation.
	Origin  string `json:"origin"`
	Problem string `json:"problem,omitempty"` // of the repository
	Node    string `json:"node,omitempty"`    // that has it on its disk
	Path    string `json:"path,omitempty"`    // of a directory
	// Entry and Reason describe data in the trash.
	Entry  string           `json:"entry,omitempty"`
	Reason volumedir.Reason `json:"reason,omitempty"`
	// Fate is zero in a list of only the backups.
	Fate volumedir.Fate `json:"fate,omitzero"`

	// Warning is why no recovery takes it by itself, or "".
	Warning string `json:"-"`
}

func listed(c copies.Copy) Copy {
	r := c.Backup.Repository
	l := Copy{
		Backup: c.Backup.Backup, Kind: c.Kind, State: c.State, Claim: c.Claim, Volume: c.Volume, Origin: c.Origin, Problem: r.Problem,
		Node: c.Node, Path: c.Path, Entry: c.Entry.ID, Reason: c.Entry.Reason, Warning: c.Caveat(),
	}
	if c.State == copies.NotConsistent { // the backup has that caveat, with its cause
		l.Warning = c.Damage()
	}
	l.Time = c.Time
	l.Bytes = c.Bytes
	if c.Kind == copies.Backup {
		l.Repository = volumes.Location{Server: r.Location.Server, Path: r.Path()}
	}
	return l
}

// Copies returns all copies of a claim, the newest first. They include those of earlier claims with its
// name. Unasked has the nodes that can have more.
func (c Lister) Copies(ctx context.Context, claim string) (list []Copy, unasked []error, err error) {
	found, err := retention.For(c.Cluster).JudgeCopies(ctx, volumes.Search{Claim: claim})
	fates := found.Fates()
	for _, one := range found.Of(claim) {
		row := listed(one)
		row.Fate = fates[one.ID()]
		list = append(list, row)
	}
	for _, node := range found.Unasked(claim) {
		unasked = append(unasked, node)
	}
	return list, unasked, err
}

// backupsOf returns the backups of a claim. It needs only the datastore.
func (c Lister) backupsOf(ctx context.Context, claim string) ([]copies.Copy, error) {
	all, err := c.Repositories.List(ctx)
	return copies.List(copies.Facts{Now: time.Now(), Repositories: all})[claim], err
}

// Backups is Copies for the backups alone.
func (c Lister) Backups(ctx context.Context, claim string) (list []Copy, err error) {
	backups, err := c.backupsOf(ctx, claim)
	for _, b := range backups {
		list = append(list, listed(b))
	}
	return list, err
}

// Credentials returns a claim's backup in a snapshot, or its newest one, and the password of its
// repository.
func (c Lister) Credentials(ctx context.Context, claim, snapshot string) (Copy, string, error) {
	backups, err := c.backupsOf(ctx, claim)
	if err != nil {
		return Copy{}, "", err
	}
	if v, unbound := c.VolumeOf(ctx, claim); unbound == nil && snapshot == "" {
		if meant, _ := copies.Meant(backups, v.Identity(), time.Time{}); meant.Origin != "" { // only a time can cause an error
			backups = slices.DeleteFunc(backups, func(b copies.Copy) bool { return !b.IsOf(meant) })
		}
	}
	backups, err = copies.InSnapshot(backups, snapshot)
	if err != nil {
		return Copy{}, "", err
	}
	r := backups[0].Backup.Repository
	password, err := c.Documents.Open(r.Document(), repository.PasswordField, r.Password)
	return listed(backups[0]), string(password), err
}
