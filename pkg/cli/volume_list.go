package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	human "k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// measureTimeout is how long nodes may take to measure their volumes.
const measureTimeout = 10 * time.Second

var volumeListing = listing[volumelist.Status]{
	columns: []string{"CLAIM", "NODE", "USED", "REQUESTED", "LAST BACKUP", "METHOD", "STATE"},
	wide:    []string{"VOLUME", "SNAPSHOT", "CHECKED", "DATA CHECKED", "DIR"},
	row: func(s volumelist.Status) []string {
		used, age, last := "-", "never", volumes.Backup{}
		if s.Used >= 0 {
			used = printable.Quantity(s.Used)
		}
		if s.Last != nil {
			age, last = human.HumanDuration(time.Since(s.Last.Time))+" ago", *s.Last
		}
		return []string{
			s.Claim, orDash(s.Node), used, printable.Quantity(s.Requested), age, orDash(last.Method), volumeState(s),
			s.Volume, orDash(last.Set), checkedAgo(s.Checked), checkedAgo(s.DataChecked), orDash(s.NodePath),
		}
	},
	name: func(s volumelist.Status) string { return s.Claim },
}

func volumeState(s volumelist.Status) string {
	var notes []string
	add := func(applies bool, text string) {
		if applies {
			notes = append(notes, text)
		}
	}
	add(s.Deleted, "claim deleted, backups remain")
	add(s.LastFull != nil, "lost most of its data")
	add(s.Operation != "", s.Operation)
	add(s.Lost && s.Operation == "", "its node has left the cluster")
	add(s.Missing != "", s.Missing)
	if s.Newest != nil {
		notes = append(notes, "its newest copy is "+s.Newest.String())
	}
	if s.Hidden != nil {
		notes = append(notes, s.Hidden.Cause())
	}
	ofStandby := standbyNote(s.Standby)
	add(ofStandby != "", ofStandby)
	add(s.Unwritable, "its disk is read-only or full")
	add(s.Unmeasured, "its node did not report on it")
	add(s.Omitted != "" && !s.Excluded, "not backed up: "+s.Omitted)
	add(s.Failed != "", s.Failed)
	add(s.Unprotected != "", s.Unprotected)
	add(s.NoRoom != "" && s.NoRoom != s.Unprotected, s.NoRoom)
	add(s.Caveat() != "", "its last backup is "+s.Caveat())
	add(s.Oversized(), "larger than requested")
	add(s.Excluded, "excluded")
	add(len(notes) == 0 && s.Last == nil, "no backup")
	return cmp.Or(strings.Join(notes, "; "), "ok")
}

func listVolumes(ctx context.Context, v volumeCall) error {
	if v.cli.Bool("deleted") {
		return listDeleted(ctx, v)
	}
	if v.cli.NArg() > 0 {
		return listCopiesOfClaim(ctx, v)
	}
	if v.cli.Bool("all") {
		return hint.New("--all needs a claim", "kelp volume list shows the claims")
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout+measureTimeout)
	defer cancel()
	format := given(v.cli, "output")
	list, err := volumelist.For(v.cluster).List(ctx, v.config.Snapshots)
	if err != nil {
		return explainTimeout(err)
	}
	if format != "name" { // scripts pass these names to commands that need a claim
		if list, err = volumelist.For(v.cluster).WithDeleted(ctx, list); err != nil {
			return explainTimeout(err)
		}
	}
	if namespace := v.cli.String("namespace"); namespace != "" {
		list = slices.DeleteFunc(list, func(s volumelist.Status) bool { return !strings.HasPrefix(s.Claim, namespace+"/") })
	}
	if format != "name" {
		limited, cancel := context.WithTimeout(ctx, measureTimeout)
		defer cancel()
		volumelist.For(v.cluster).Measure(limited, list)
	} else { // scripts pass the names to kelp volume backup
		list = slices.DeleteFunc(list, func(s volumelist.Status) bool { return s.Omitted != "" })
	}
	if format != "name" && format != "json" {
		defer v.noteRecoveries(list)
	}
	return withStandbys(volumeListing, list).print(v.cli.App.Writer, format, list)
}

// resticAccess is the JSON output of kelp volume credentials.
type resticAccess struct {
	Repository string `json:"repository"`
	Password   string `json:"password"`
	ID         string `json:"id"`               // of the restic snapshot
	Server     string `json:"server,omitempty"` // that has the directory
	Region     string `json:"region,omitempty"`
	// BucketLookup is the value for restic's option s3.bucket-lookup, unless that is auto.
	BucketLookup string `json:"bucketLookup,omitempty"`
}

func (v volumeCall) kube() (kubernetes.Interface, error) { return apiClient(v.config) }

func volumeCredentials(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	c, password, err := volumelist.For(v.cluster).Credentials(ctx, claim, v.cli.String("snapshot"))
	if err != nil {
		return fmt.Errorf("claim %s: %w", claim, err)
	}
	a := resticAccess{Repository: c.Repository.Path, Password: password, ID: c.ID, Server: c.Repository.Server}
	if c.Repository.InBucket() {
		bucket, err := store.VolumeBucket(ctx, v.config.S3, v.kube)
		if err != nil {
			return fmt.Errorf("the backups are in %s: %w", c.Repository.Path, err)
		}
		a.Repository, a.Server, a.Region = bucket.URL(c.Repository), "", bucket.Region
		if bucket.Lookup != string(config.LookupAuto) {
			a.BucketLookup = bucket.Lookup
		}
	}
	if given(v.cli, "output") == "json" {
		return printJSON(v.cli.App.Writer, a)
	}
	if a.Server != "" {
		v.printf("# The directory is on %s.", a.Server)
	} else {
		v.printf("# Also set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.")
	}
	if a.BucketLookup != "" {
		v.printf("# Run restic with -o s3.bucket-lookup=%s.", a.BucketLookup)
	}
	v.printf("# The backup of %s is the restic snapshot %s.", c.Set, a.ID)
	for _, variable := range [][2]string{{"RESTIC_REPOSITORY", a.Repository}, {"RESTIC_PASSWORD", a.Password}, {"AWS_DEFAULT_REGION", a.Region}} {
		if variable[1] != "" {
			fmt.Fprintf(v.cli.App.Writer, "export %s=%s\n", variable[0], printable.ShellWord(variable[1]))
		}
	}
	return nil
}
