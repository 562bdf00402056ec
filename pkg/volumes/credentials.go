package volumes

import (
	"context"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// Copy is a backup with the place of its repository.
type Copy struct {
	Backup
	Claim      string   `json:"claim"`
	Repository Location `json:"repository"`
}

func copyOf(b repository.Stored) Copy {
	return Copy{b.Backup, b.Repository.Claim, Location{Server: b.Repository.Location.Server, Path: b.Repository.Path()}}
}

// Copies returns the backups of a claim, the newest first. They include those of earlier claims with
// its name.
func (c *Client) Copies(ctx context.Context, claim string) (list []Copy, err error) {
	all, err := c.Repositories.List(ctx)
	for _, b := range repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == claim }) {
		list = append(list, copyOf(b))
	}
	return list, err
}

// Credentials returns a claim's backup in a snapshot, or its newest one, and the password of its
// repository.
func (c *Client) Credentials(ctx context.Context, claim, snapshot string) (Copy, string, error) {
	all, err := c.Repositories.List(ctx)
	if err != nil {
		return Copy{}, "", err
	}
	backups, err := inSnapshot(repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == claim }), snapshot)
	if err != nil {
		return Copy{}, "", err
	}
	r := backups[0].Repository
	password, err := c.Documents.Open(r.Document(), repository.PasswordField, r.Password)
	return copyOf(backups[0]), string(password), err
}
