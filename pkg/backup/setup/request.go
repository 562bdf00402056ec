package setup

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"strings"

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
	// Repeated is set if a setup has run before. A schedule that is turned off then stays off.
	Repeated bool
	// Ask is nil without a terminal.
	Ask func(Question) (string, error)
}

// Plan completes the request with the current settings and with answers. It changes nothing.
func (r Request) Plan() (Plan, error) {
	p := Plan{Settings: map[string][]string{}}
	maps.Copy(p.Settings, r.Flags)
	if r.Current.Snapshots.Disable && !r.Repeated {
		p.setDefault("snapshot-disable", "false")
	}
	place, err := r.place(p)
	if err != nil {
		return p, err
	}
	u, remote, err := parsePlace(place)
	switch {
	case err != nil:
		return p, err
	case remote:
		err = r.planBucket(&p, u)
	default:
		err = r.planDirectory(&p, place)
	}
	if err != nil {
		return p, err
	}
	_, err = p.Into(r.Current)
	return p, err
}

func (r Request) place(p Plan) (string, error) {
	bucket := cmp.Or(p.get("s3-bucket"), r.Current.S3.Bucket)
	dir := cmp.Or(p.get(sharedDirFlag), p.get(dirFlag), r.Current.Snapshots.SharedDir, r.Current.Snapshots.Dir)
	switch {
	case r.Place != "":
		return r.Place, nil
	case bucket != "":
		return store.S3Scheme + path.Join(bucket, r.Current.S3.Folder), nil
	case r.Ask != nil:
		return r.askPlace(dir)
	case dir != "":
		return dir, nil
	}
	return "", hint.New("name a bucket or a directory for the backups", "kelp snapshot setup s3://BUCKET/FOLDER, or kelp snapshot setup /mnt/backups")
}

func (r Request) planDirectory(p *Plan, dir string) error {
	if r.Current.S3.Enabled() {
		return hint.New("the backups go to "+Place(r.Current), "to stop that, remove s3.bucket and s3.authFrom from the files that kelp config shows")
	}
	for flag := range p.Settings {
		if strings.HasPrefix(flag, "s3-") {
			return fmt.Errorf("--%s is for a bucket, but %s is a directory", flag, dir)
		}
	}
	dir = filepath.Clean(dir)
	p.NamesDirectory = r.Place != "" || dir != filepath.Clean(r.Current.Snapshots.SharedDir)
	delete(p.Settings, dirFlag) // it is another way to name the place
	p.set(sharedDirFlag, dir)
	return nil
}

func (r Request) planBucket(p *Plan, u store.URL) error {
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
		if r.Current.S3.BucketLookup != config.LookupAuto {
			p.setDefault("s3-bucket-lookup", string(config.LookupAuto))
		}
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
