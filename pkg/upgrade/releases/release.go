package releases

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	etcdversion "go.etcd.io/etcd/api/v3/version"
	"golang.org/x/mod/semver"

	"github.com/kelp-project/kelp/pkg/host/datadir"
)

// Release is an entry of the list.
type Release struct {
	Version string    `json:"version"`
	Date    time.Time `json:"date"`
	// URL is that of its directory from make dist.
	URL string `json:"url"`
	// Checksums are the SHA-256 of its binaries, by architecture.
	Checksums map[string]string `json:"checksums"`
	Format    int               `json:"format"`
	Etcd      string            `json:"etcd"`
	// Withdrawn marks one that nobody should install, and Manual one that needs a person.
	Withdrawn bool `json:"withdrawn,omitempty"`
	Manual    bool `json:"manual,omitempty"`
}

// Built returns a release of this source, without its files.
func Built(version string) Release {
	return Release{Version: version, Format: datadir.Current, Etcd: etcdversion.Version}
}

// Kubernetes returns its minor release of Kubernetes, such as v1.37.
func (r Release) Kubernetes() string { return semver.MajorMinor(r.Version) }

// Line describes what two releases must share for an upgrade between them to be taken back.
func (r Release) Line() string {
	return fmt.Sprintf("Kubernetes %s, etcd %s, format %d", r.Kubernetes(), semver.MajorMinor("v"+r.Etcd), r.Format)
}

var checksum = regexp.MustCompile(`^[0-9a-f]{64}$`)

// Compare orders versions by that of Kubernetes, and then by kelp's number. A build without a tag has the
// number 0.
func Compare(a, b string) int {
	return cmp.Or(semver.Compare(a, b), cmp.Compare(numberOf(a), numberOf(b)))
}

func numberOf(version string) int {
	_, build, _ := strings.Cut(version, "+kelp")
	number, _, _ := strings.Cut(build, "-")
	n, _ := strconv.Atoi(number) // 0 for a commit
	return n
}

func (r Release) check() error {
	address, err := url.Parse(r.URL)
	switch {
	case !semver.IsValid(r.Version) || numberOf(r.Version) == 0:
		return fmt.Errorf("%q is not a version such as v1.37.3+kelp1", r.Version)
	case err != nil || address.Host == "" || !slices.Contains([]string{"https", "http"}, address.Scheme):
		return fmt.Errorf("release %s has no URL that starts with https:// or http://", r.Version)
	case r.Date.IsZero() || r.Format == 0 || r.Etcd == "" || len(r.Checksums) == 0:
		return fmt.Errorf("release %s lacks its date, format, version of etcd or checksums", r.Version)
	}
	for arch, sum := range r.Checksums {
		if !checksum.MatchString(sum) {
			return fmt.Errorf("release %s has an invalid checksum for %q", r.Version, arch)
		}
	}
	return nil
}
