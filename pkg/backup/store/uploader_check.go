package store

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
)

// credentialsInterval is how often an idle server reads the credentials of the bucket.
const credentialsInterval = time.Minute

// checks is the state of Uploader.Check.
type checks struct {
	ledger      ledger
	bucket      *Bucket // nil after an error
	opened      time.Time
	openErr     error
	keysVersion string // of the uploaded keys
	uploaded    string // the snapshots that had a copy at the last step
	unchecked   bool   // the bucket has changed since the last check of its structure
	keys        attempt
	structure   attempt
	reads       map[string]attempt // by the name of the object
	repaired    map[string]attempt // by the name of the snapshot
}

// Findings are the results of checks.
type Findings struct {
	Proof Proof
	// Unwritable is why kelp cannot write to the bucket, even if no snapshot waits for it.
	Unwritable error
	// Unchecked is why the Proof gets old.
	Unchecked error
}

// Check takes the step that is due: it uploads the cluster's keys, checks the structure, or reads one
// object. It returns whether there may be more to do at once.
func (u *Uploader) Check(ctx context.Context, owner Owner) (more bool, f Findings) {
	u.configure(owner.S3)
	if u.openErr != nil || due(u.opened, u.Now(), credentialsInterval) {
		u.bucket, u.openErr = u.open(ctx, owner)
		u.opened = u.Now()
	}
	if u.openErr != nil {
		return false, Findings{Proof: u.ledger.proof(u.Now()), Unwritable: u.openErr}
	}
	more = u.checkNext(ctx, u.bucket, owner)
	f = Findings{u.ledger.proof(u.Now()), u.keys.err, u.structure.err}
	maps.DeleteFunc(u.reads, func(name string, a attempt) bool {
		s, needed := u.ledger.Objects[name]
		return a.err == nil || !needed || s.Damaged || owner.Snapshots.CheckDataEvery == 0
	})
	for _, name := range slices.Sorted(maps.Keys(u.reads)) {
		f.Unchecked = cmp.Or(f.Unchecked, u.reads[name].err)
	}
	if denied(f.Unchecked) && u.bucket.cfg.Retain == 0 {
		f.Unchecked = nil // the user has chosen keys that may only write
	}
	return more, f
}

func (u *Uploader) checkNext(ctx context.Context, b *Bucket, owner Owner) (succeeded bool) {
	now, every := u.Now(), time.Duration(owner.Snapshots.CheckDataEvery)
	list, _ := u.Dir.List() // Step reports the error
	var uploaded strings.Builder
	for _, e := range list {
		fmt.Fprintln(&uploaded, e.Uploaded, e.LacksImages, e.AwaitsImages)
	}
	interval := min(cmp.Or(every, structureInterval), structureInterval)
	u.unchecked = u.unchecked || u.uploaded != uploaded.String() || due(u.ledger.Checked, now, interval)
	u.uploaded = uploaded.String()

	if version, err := backup.KeysVersion(owner.Paths); version != u.keysVersion && u.keys.due(now) {
		if u.keys = u.keys.after(cmp.Or(err, putKeys(ctx, b, owner.Paths)), u.Now()); u.keys.err == nil {
			u.keysVersion = version
		}
	}
	if u.unchecked && u.structure.due(now) {
		u.structure = u.structure.after(u.checkStructure(ctx, b, owner, list), u.Now())
		u.unchecked = u.structure.err != nil
	}
	name := u.ledger.nextToRead(now, every, func(name string) bool { return !u.reads[name].due(now) })
	if name == "" || u.unchecked {
		return false
	}
	u.reads[name] = u.reads[name].after(u.checkData(ctx, b, owner, name), u.Now())
	return u.reads[name].err == nil
}
