package setup

import (
	"cmp"
	"path/filepath"
	"strings"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// parsePlace returns the URL of a folder in a bucket, or false for a directory. Its errors do not quote the place,
// because a URL can contain keys.
func parsePlace(place string) (u store.URL, remote bool, err error) {
	u, remote, err = store.ParseURL(place)
	switch {
	case err != nil:
		return u, remote, err
	case remote && u.Name == "":
		return u, true, hint.Wrap(s3utils.CheckValidBucketName(u.Bucket), "use s3://BUCKET/FOLDER, without keys or the address of the store")
	case filepath.IsAbs(place):
		return u, false, nil
	}
	return u, remote, hint.New("the place of the backups is neither s3://BUCKET/FOLDER nor an absolute path", adviceFor(place))
}

// adviceFor guesses what the user has meant by an invalid place.
func adviceFor(place string) string {
	switch {
	case strings.HasPrefix(place, store.S3Scheme):
		return "name the folder, without a snapshot in it"
	case strings.HasPrefix(place, "http://"), strings.HasPrefix(place, "https://"):
		return "name the bucket as s3://BUCKET/FOLDER, and pass the address of its store with --s3-endpoint"
	case strings.ContainsAny(place, `:\`):
		return "mount the share on each server, and name its mount point, such as /mnt/backups"
	}
	return "start a directory with a slash, as in /mnt/backups, or a bucket with s3://"
}

// askPlace asks until the answer has the form of a place.
func (r Request) askPlace(byDefault string) (string, error) {
	const question = "Bucket (s3://BUCKET/FOLDER) or directory"
	text := question
	for {
		place, err := r.Ask(Question{Text: text, Default: byDefault})
		if err != nil {
			return "", err
		}
		_, _, err = parsePlace(place)
		if err == nil {
			return place, nil
		}
		text = "That is no bucket and no directory: " + cmp.Or(hint.Of(err), err.Error()) + ".\n" + question
	}
}
