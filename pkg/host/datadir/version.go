package datadir

import (
	"cmp"
	"fmt"

	semver "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/version"
)

// Stamp is the content of the version file in the data directory: the versions that last started
// successfully.
type Stamp struct {
	Version    string `json:"version"` // of kelp
	Kubernetes string `json:"kubernetes"`
}

// Release returns the version of Kubernetes, which determines the format of the data, or that of
// kelp, which starts with it. It returns nil if neither is valid.
func (s Stamp) Release() *semver.Version {
	for _, text := range []string{s.Kubernetes, s.Version} {
		if v, err := semver.ParseSemantic(text); err == nil {
			return v
		}
	}
	return nil
}

// WriteVersion records that this version started successfully on the data directory.
func WriteVersion(p config.Paths) error {
	return atomicfile.WriteJSON(p.VersionFile, Own())
}

// ReadVersion returns the version that last started successfully on the data directory, if any.
func ReadVersion(p config.Paths) (s Stamp, found bool, err error) {
	found, err = atomicfile.ReadJSON(p.VersionFile, &s)
	return s, found, err
}

// CheckNotNewer returns an error if a newer minor release wrote the data.
func CheckNotNewer(p config.Paths) error {
	wrote, _, _ := ReadVersion(p) // the checks of a start report an invalid file
	if wrote.NewerMinor(Own()) {
		return fmt.Errorf("the data was written by the newer kelp %s", wrote.Version)
	}
	return nil
}

// Own returns the stamp of this version.
func Own() Stamp { return Stamp{Version: version.Version, Kubernetes: version.KubernetesVersion} }

// NewerMinor reports whether both stamps are valid, and s has a newer minor release.
func (s Stamp) NewerMinor(than Stamp) bool {
	a, b := s.Release(), than.Release()
	return a != nil && b != nil && cmp.Or(cmp.Compare(a.Major(), b.Major()), cmp.Compare(a.Minor(), b.Minor())) > 0
}

// Established reports whether kelp was ready before on this data directory.
func Established(p config.Paths) bool { return atomicfile.Exists(p.VersionFile) }
