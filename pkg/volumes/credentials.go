package volumes

import (
	"context"
	"strings"
)

// path returns the URL or the directory of a repository.
func (r repository) path() string {
	return strings.TrimSuffix(r.Location.Path, "/") + "/" + Folder + "/" + r.Name
}

// Copy is a backup with the place of its repository.
type Copy struct {
	Backup
	Claim      string   `json:"claim"`
	Repository Location `json:"repository"`
}

func copyOf(b stored) Copy {
	return Copy{b.Backup, b.repository.Claim, Location{Server: b.repository.Location.Server, Path: b.repository.path()}}
}

// Copies returns the backups of a claim, the newest first. They include those of earlier claims with
// its name.
func (c *Client) Copies(ctx context.Context, claim string) (list []Copy, err error) {
	all, err := c.Repositories.List(ctx)
	for _, b := range backupsOf(all, func(r repository) bool { return r.Claim == claim }) {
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
	backups, err := inSnapshot(backupsOf(all, func(r repository) bool { return r.Claim == claim }), snapshot)
	if err != nil {
		return Copy{}, "", err
	}
	r := backups[0].repository
	password, err := c.Documents.Open(r.document(), passwordField, r.Password)
	return copyOf(backups[0]), string(password), err
}

// URL returns a repository in this object store as restic names it.
func (b Bucket) URL(repository Location) string {
	endpoint := b.Endpoint
	if !strings.Contains(endpoint, "://") {
		endpoint = "https://" + endpoint
	}
	return "s3:" + strings.TrimSuffix(endpoint, "/") + "/" + strings.TrimPrefix(repository.Path, "s3://")
}
