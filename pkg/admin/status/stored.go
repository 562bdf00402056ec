package status

import (
	"context"
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Stored says what backups have outside the servers.
type Stored struct {
	Bucket *store.Proof `json:"bucket,omitempty"` // nil without one
	// ImagesLeftOut are the imported images of a cluster without a bucket.
	ImagesLeftOut []string `json:"imagesLeftOut,omitempty"`
}

// getStored ignores errors, because another line reports the datastore.
func getStored(ctx context.Context, cfg config.Config) (s Stored) {
	documents := state.Open(cfg)
	defer documents.Close()
	if !cfg.S3.Enabled() {
		s.ImagesLeftOut, _ = imagestore.Names(ctx, documents)
	} else if proof, err := store.ClusterProof(ctx, documents); err == nil {
		s.Bucket = &proof
	}
	return s
}

// maxImages limits the names of images in a line.
const maxImages = 5

func (s Stored) print(t printable.Table, uploaded, now time.Time) {
	if names := s.ImagesLeftOut; len(names) > 0 {
		text := strings.Join(names[:min(len(names), maxImages)], ", ")
		if len(names) > maxImages {
			text += fmt.Sprintf(" and %d more", len(names)-maxImages)
		}
		t.Row("images", "left out of snapshots, because there is no bucket: "+text)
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
	text += ", structure checked " + since(p.Checked, now) + " ago"
	if p.Unread > 0 {
		return fmt.Sprintf("%s, data of %d of %d objects not checked", text, p.Unread, p.Objects)
	}
	return text + ", all data read in the last " + since(p.Read, now)
}

func since(t, now time.Time) string { return duration.HumanDuration(max(0, now.Sub(t))) }

// add counts a snapshot. Newest must be set.
func (s *Snapshots) add(o apis.Snapshot) {
	if o.Status.State != apis.SnapshotGood {
		s.Failed++
		return
	}
	s.Valid++
	if o.Status.Uploaded != "" && o.Spec.Created.After(s.Uploaded) {
		s.Uploaded = o.Spec.Created
	}
	if o.Spec.Created.Equal(s.Newest) {
		s.Incomplete = o.Status.Message
	}
	if s.Read.IsZero() || o.Status.Verified.Before(s.Read) {
		s.Read = o.Status.Verified
	}
}
