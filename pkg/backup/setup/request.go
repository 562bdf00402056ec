package setup

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// Question asks the user for a value.
type Question struct {
	Text    string
	Default string // the answer to an empty line; without one, the question is repeated
	Secret  bool   // the answer must not be shown
}

// Request is what the user has given.
type Request struct {
	// Current is the configuration in effect, and CA the certificates in its Secret.
	Current config.Config
	CA      []byte
	// Place is the URL of a folder, the path of a directory, or "".
	Place string
	Flags map[string][]string
	// Ask is nil without a terminal.
	Ask func(Question) (string, error)
}

// Plan completes the request with the current settings and with answers. It changes nothing.
func (r Request) Plan() (Plan, error) {
	p := Plan{Settings: map[string][]string{}}
	maps.Copy(p.Settings, r.Flags)
	p.setDefault("snapshot-volumes", "true")
	if r.Current.Snapshots.Disable {
		p.setDefault("snapshot-disable", "false")
	}
	place, err := r.place(p)
	if err != nil {
		return p, err
	}
	u, remote, err := store.ParseURL(place)
	switch {
	case err != nil:
		return p, err
	case remote && u.Name == "":
		err = r.planBucket(&p, u)
	case filepath.IsAbs(place):
		err = r.planDirectory(p, place)
	default: // not quoted, because a URL can contain keys
		err = hint.New("the place of the backups is neither s3://BUCKET/FOLDER nor an absolute path", "pass the address of a store with --s3-endpoint")
	}
	if err != nil {
		return p, err
	}
	_, err = p.Into(r.Current)
	return p, err
}

func (r Request) place(p Plan) (string, error) {
	bucket := cmp.Or(p.get("s3-bucket"), r.Current.S3.Bucket)
	dir := cmp.Or(p.get("snapshot-dir"), r.Current.Snapshots.Dir)
	switch {
	case r.Place != "":
		return r.Place, nil
	case bucket != "":
		return store.S3Scheme + path.Join(bucket, r.Current.S3.Folder), nil
	case r.Ask != nil:
		return r.Ask(Question{Text: "Bucket (s3://BUCKET/FOLDER) or directory", Default: dir})
	case dir != "":
		return dir, nil
	}
	return "", hint.New("name a bucket or a directory for the backups", "kelp snapshot setup s3://BUCKET/FOLDER, or kelp snapshot setup /mnt/backups")
}

func (r Request) planDirectory(p Plan, dir string) error {
	if r.Current.S3.Enabled() {
		return hint.New("the backups go to "+Place(r.Current), "to stop that, remove s3.bucket and s3.authFrom from the files that kelp config shows")
	}
	for flag := range p.Settings {
		if strings.HasPrefix(flag, "s3-") {
			return fmt.Errorf("--%s is for a bucket, but %s is a directory", flag, dir)
		}
	}
	p.set("snapshot-dir", filepath.Clean(dir))
	return nil
}

func (r Request) planBucket(p *Plan, u store.URL) error {
	if err := s3utils.CheckValidBucketName(u.Bucket); err != nil {
		return hint.Wrap(err, "use s3://BUCKET/FOLDER, without keys or the address of the store")
	}
	p.set("s3-bucket", u.Bucket)
	p.setDefault("s3-folder", u.Folder)
	endpoint := r.Current.S3.Endpoint
	region := r.Current.S3.Region
	if r.Ask != nil && !r.Current.S3.Enabled() && p.get("s3-endpoint") == "" {
		var err error
		endpoint, err = r.Ask(Question{Text: "Endpoint", Default: endpoint})
		if err == nil && p.get("s3-region") == "" {
			region, err = r.Ask(Question{Text: "Region", Default: region})
		}
		if err != nil {
			return err
		}
	}
	p.set("s3-endpoint", strings.TrimSuffix(cmp.Or(p.get("s3-endpoint"), endpoint), "/"))
	if r.Current.S3.Enabled() && !r.sameStore(*p) {
		region = config.Default().S3.Region
	}
	p.setDefault("s3-region", region)
	return r.planCredentials(p)
}

// sameStore reports whether a plan keeps the object store that is in use.
func (r Request) sameStore(p Plan) bool {
	return r.Current.S3.Enabled() && p.get("s3-endpoint") == r.Current.S3.Endpoint
}

// LeavesBucket reports whether a plan replaces the folder that has the backups so far.
func (r Request) LeavesBucket(p Plan) bool {
	old := r.Current.S3
	same := r.sameStore(p) && p.get("s3-bucket") == old.Bucket && p.get("s3-folder") == strings.Trim(old.Folder, "/")
	return old.Enabled() && !same
}
