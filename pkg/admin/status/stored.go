package status

import (
	"context"
	"fmt"
	"path"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Stored says where backups go, and what they have outside the servers.
type Stored struct {
	// Dir is where this server saves snapshots, and backups of volumes unless there is a bucket.
	Dir string `json:"directory,omitempty"`
	// Shared is set if that is the directory of the cluster.
	Shared bool `json:"shared,omitempty"`
	// InTurns is set if two servers take turns in saving there.
	InTurns bool `json:"inTurns,omitempty"`
	// Risk says why that directory does not protect the data.
	Risk store.Risk `json:"risk,omitempty"`
	// Target describes the bucket, or is empty without one.
	Target string       `json:"target,omitempty"`
	Bucket *store.Proof `json:"bucket,omitempty"` // nil without one
	// ImagesLeftOut are the imported images of a cluster that has neither a bucket nor a directory.
	ImagesLeftOut []string `json:"imagesLeftOut,omitempty"`
}

// getStored ignores errors, because another line reports the datastore.
func getStored(ctx context.Context, cfg config.Config) (s Stored) {
	if datastore.Kind(cfg) != config.DatastoreExternal { // that one has no snapshots
		s.Dir = cfg.SnapshotDir()
		s.Shared = cfg.Snapshots.Shared(cfg.S3) != ""
	}
	s.Target = describeBucket(cfg.S3)
	documents := state.Open(cfg)
	defer documents.Close()
	switch {
	case cfg.S3.Enabled():
		if proof, err := store.ClusterProof(ctx, documents); err == nil {
			s.Bucket = &proof
		}
	case !s.Shared:
		s.ImagesLeftOut, _ = imagestore.Names(ctx, documents)
	}
	return s
}

func describeBucket(s3 config.S3) string {
	switch {
	case s3.Bucket != "":
		return "the bucket " + path.Join(s3.Bucket, s3.Folder)
	case s3.Enabled():
		return "the bucket that the Secret " + s3.AuthFrom + " names"
	}
	return ""
}

// placeLine says where backups go, or returns "" if that is unknown.
func (s Stored) placeLine() string {
	switch {
	case s.Target != "":
		return s.Target
	case s.InTurns && s.Risk != store.InMemory:
		return s.Dir + " on two servers in turn; for a place outside the cluster, see kelp snapshot setup --help"
	case s.Risk != "":
		return s.Dir + "; they are " + s.Risk.Describe() + ": see kelp snapshot setup --help"
	case s.Shared:
		return "the directory " + s.Dir
	case s.Dir != "":
		return s.Dir + " on the server that saves them"
	}
	return ""
}

// maxImages limits the names of images in a line.
const maxImages = 5

func (s Stored) print(t printable.Table, uploaded, now time.Time) {
	if place := s.placeLine(); place != "" {
		t.Row("backups go to", place)
	}
	if names := s.ImagesLeftOut; len(names) > 0 {
		text := strings.Join(names[:min(len(names), maxImages)], ", ")
		if len(names) > maxImages {
			text += fmt.Sprintf(" and %d more", len(names)-maxImages)
		}
		t.Row("images", "left out of snapshots, because there is no bucket or directory: "+text)
	}
	if s.Bucket == nil {
		return
	}
	t.Row("bucket", bucketLine(*s.Bucket, uploaded, now))
	if s.Bucket.Problem != "" {
		t.Row("", s.Bucket.Problem)
	}
}

func bucketLine(p store.Proof, uploaded, now time.Time) string {
	text := "no snapshot is uploaded"
	if !uploaded.IsZero() {
		text = "newest snapshot from " + since(uploaded, now) + " ago"
	}
	if p.Checked.IsZero() {
		return text + ", nothing checked"
	}
	text += ", checked for missing files " + since(p.Checked, now) + " ago"
	if p.Unread > 0 {
		return fmt.Sprintf("%s, %d of %d files not yet checked for damage", text, p.Unread, p.Objects)
	}
	return text + ", all checked for damage in the last " + since(p.Read, now)
}

func since(t, now time.Time) string { return duration.HumanDuration(max(0, now.Sub(t))) }

// add counts a snapshot. Newest must be set.
func (s *Snapshots) add(o apis.Snapshot) {
	if o.Spec.Reason == store.Scheduled && o.Spec.Created.After(s.lastScheduled) {
		s.lastScheduled = o.Spec.Created
	}
	if o.Status.State != apis.SnapshotGood {
		s.Failed++
		return
	}
	s.Valid++
	if o.Status.Uploaded != "" && o.Spec.Created.After(s.Uploaded) && !o.Spec.Created.After(s.Newest) {
		s.Uploaded = o.Spec.Created
	}
	if o.Spec.Created.Equal(s.Newest) {
		s.Incomplete = o.Status.Message
	}
	if s.Read.IsZero() || o.Status.Verified.Before(s.Read) {
		s.Read = o.Status.Verified
	}
}
