package catalog

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

const (
	// File is the name of the catalog in a repository. restic ignores it, and no grant includes it.
	File = "kelp-catalog.json"
	// maxFile limits a catalog, in bytes. No datastore accepts a record of that size.
	maxFile = 8 << 20
	// foreignEpoch is the epoch of the repositories of other clusters, which are only read.
	foreignEpoch = "foreign"
)

// content is what a catalog says.
type content struct {
	Record   repository.Record `json:"record"`
	Password string            `json:"password"`
	Secrets  string            `json:"secrets"` // the version of those that encrypt it
}

// contentOf returns the catalog for a record, without the password and the state of running jobs.
func contentOf(r repository.Record, s secrets) content {
	listed := repository.Record{Name: r.Name, Volume: r.Volume, Claim: r.Claim, Shape: r.Shape, Epoch: r.Epoch, Created: true, Backups: r.Backups}
	listed.SetDamage(r.Damage())
	return content{Secrets: s.version(), Record: listed}
}

func (c content) encode() []byte {
	text, _ := json.Marshal(c) // all fields have come from JSON
	return text
}

// Catalogs reads and writes the catalogs that a server can reach. It is safe for concurrent use.
type Catalogs struct {
	// Token is the secret of another server token that opens catalogs, or "".
	Token string

	paths   config.Paths
	stores  *repository.Stores
	records repository.Records
	ring    keyring
}

// New returns the Catalogs of a server. Read needs no documents.
func New(paths config.Paths, documents *state.Store, stores *repository.Stores) *Catalogs {
	return &Catalogs{paths: paths, stores: stores, records: repository.Records{Documents: documents}, ring: keyring{opened: map[[2]string][]byte{}}}
}

// Version returns a value that changes whenever the catalog of a record must be written again.
func Version(paths config.Paths, r repository.Record) ([sha256.Size]byte, error) {
	s, err := readSecrets(paths)
	if err != nil {
		return [sha256.Size]byte{}, err
	}
	return sha256.Sum256(contentOf(r, s).encode()), nil
}

// Entry is a repository in a location.
type Entry struct {
	content
	// Err is why its catalog is of no use. Then the record has only the name and the location.
	Err error

	snapshots []string // the IDs of the restic snapshots that exist
}

var errNoCatalog = errors.New("it has no catalog, so only a snapshot can have its password")

// read returns a repository. Its error is one of the storage, or repository.ErrMissing.
func (c *Catalogs) read(ctx context.Context, s secrets, at repository.Location, name string) (Entry, error) {
	e := Entry{content: content{Record: repository.Record{Name: name, Location: at}}, Err: errNoCatalog}
	if found, err := c.stores.Has(ctx, at, name); !found {
		return e, cmp.Or(err, repository.ErrMissing)
	}
	files, err := c.stores.Open(ctx, at, name, repository.AccessRead)
	if err != nil {
		return e, err
	}
	body, err := files.Get(ctx, File, 0, -1)
	if errors.Is(err, fs.ErrNotExist) {
		return e, nil
	} else if err != nil {
		return e, err
	}
	defer body.Close()
	file, err := io.ReadAll(io.LimitReader(body, maxFile))
	if err != nil {
		return e, fmt.Errorf("read catalog of %s: %w", e.Record.Path(), err)
	}
	var found content
	if found, e.Err = c.decode(s, file, name); e.Err != nil {
		return e, nil
	}
	found.Record.Location = at
	e.content = found
	e.snapshots, err = repository.SnapshotIDs(ctx, files)
	return e, err
}

func (c *Catalogs) decode(s secrets, file []byte, name string) (found content, err error) {
	plain, foreign, err := c.ring.open(s, c.Token, file)
	if err != nil {
		return found, err
	}
	if json.Unmarshal(plain, &found) != nil || found.Record.Name != name {
		return found, errInvalid
	}
	if foreign {
		found.Record.Epoch = foreignEpoch
	}
	return found, nil
}

// Sync adds the backups that only the catalog of a repository knows to its record. With write, it then
// updates the catalog. The caller must have the repository's lock.
func (c *Catalogs) Sync(ctx context.Context, at repository.Location, name string, write bool) error {
	s, err := readSecrets(c.paths)
	if err != nil {
		return err
	}
	stored, err := c.read(ctx, s, at, name)
	if err != nil {
		return err
	}
	if stored.Err == nil {
		if _, err := c.adopt(ctx, stored, false); err != nil {
			return err
		}
	}
	r, err := c.records.Get(ctx, name)
	if err != nil {
		return err
	}
	if disowned, err := c.disownIfAhead(ctx, stored, r); disowned || err != nil || !write {
		return err
	}
	password, err := c.records.Documents.Open(r.Document(), repository.PasswordField, r.Password)
	if err != nil {
		return err
	}
	want := contentOf(r, s)
	want.Password, stored.Record.Location = string(password), repository.Location{}
	if bytes.Equal(want.encode(), stored.encode()) {
		return nil
	}
	file, err := c.ring.seal(s, want.encode())
	if err != nil {
		return err
	}
	files, err := c.stores.Open(ctx, at, name, repository.AccessDelete) // it may use the reserve of the disk
	if err != nil {
		return err
	}
	return files.Put(ctx, File, bytes.NewReader(file), int64(len(file)))
}
