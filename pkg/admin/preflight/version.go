package preflight

import (
	"errors"
	"fmt"

	semver "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/version"
)

// Stamp is the content of the version file in the data directory: the versions that last started
// successfully.
type Stamp struct {
	Version    string `json:"version"` // of kelp
	Kubernetes string `json:"kubernetes"`
}

// release returns the version of Kubernetes, which determines the format of the data, or that of
// kelp, which starts with it. It returns nil if neither is valid.
func (s Stamp) release() *semver.Version {
	for _, text := range []string{s.Kubernetes, s.Version} {
		if v, err := semver.ParseSemantic(text); err == nil {
			return v
		}
	}
	return nil
}

// WriteVersion records that this version started successfully on the data directory.
func WriteVersion(cfg config.Config) error {
	return atomicfile.WriteJSON(cfg.Paths().VersionFile, own())
}

// ReadVersion returns the version that last started successfully on the data directory, if any.
func ReadVersion(cfg config.Config) (s Stamp, found bool, err error) {
	found, err = atomicfile.ReadJSON(cfg.Paths().VersionFile, &s)
	return s, found, err
}

// CheckData returns an error if this version must not start on the data directory, because of its
// format or the version that wrote it.
func CheckData(cfg config.Config) error { return Report{Findings: checkData(cfg)}.Err() }

// CheckNotNewer returns an error if a newer minor release wrote the data.
func CheckNotNewer(cfg config.Config) error {
	wrote, _, _ := ReadVersion(cfg) // CheckData reports an invalid file
	if theirs, ours := wrote.release(), own().release(); theirs != nil && ours != nil && newerMinor(theirs, ours) {
		return fmt.Errorf("the data was written by the newer kelp %s", wrote.Version)
	}
	return nil
}

func own() Stamp { return Stamp{Version: version.Version, Kubernetes: version.KubernetesVersion} }

func newerMinor(a, b *semver.Version) bool {
	return a.Major() > b.Major() || a.Major() == b.Major() && a.Minor() > b.Minor()
}

func checkData(cfg config.Config) []Finding {
	var unsupported *formats.UnsupportedError
	if errors.As(formats.Check(cfg.Paths()), &unsupported) {
		return []Finding{failure("version", unsupported.Error(), unsupported.Hint())}
	}
	return checkVersion(cfg.Paths().VersionFile, own())
}

// checkVersion compares this version with the one that wrote the data.
func checkVersion(path string, now Stamp) []Finding {
	const check = "version"
	var wrote Stamp
	found, err := atomicfile.ReadJSON(path, &wrote)
	switch {
	case err != nil:
		return []Finding{failure(check, fmt.Sprintf("cannot determine which kelp version wrote the data: %v", err), "delete the file if it was this version or an older one")}
	case !found:
		return []Finding{good(check, "the data directory is new")}
	}
	return compare(path, wrote, now)
}

// compare rejects data of a newer minor version, which may contain objects that this version cannot
// read. It also rejects to skip a minor version, as the version skew policy of Kubernetes does.
func compare(path string, wrote, now Stamp) []Finding {
	const check = "version"
	theirs, ours := wrote.release(), now.release()
	text := fmt.Sprintf("the data was written by the newer kelp %s (%s); this is %s", wrote.Version, path, now.Version)
	fix := "run that version or a newer one, or restore a snapshot from before the upgrade with this version: kelp snapshot restore"
	switch {
	case theirs == nil || ours == nil:
		return []Finding{warning(check, fmt.Sprintf("cannot compare kelp %s, which wrote the data, with %s", wrote.Version, now.Version), "use the newer one")}
	case newerMinor(theirs, ours):
		return []Finding{failure(check, text, fix)}
	case theirs.Major() == ours.Major() && ours.Minor() > theirs.Minor()+1:
		return []Finding{failure(check, fmt.Sprintf("the data was written by kelp %s, and this is %s: Kubernetes is upgraded one minor release at a time", wrote.Version, now.Version),
			fmt.Sprintf("run a kelp with Kubernetes v%d.%d first", theirs.Major(), theirs.Minor()+1))}
	case ours.LessThan(theirs):
		return []Finding{warning(check, text, "downgrades within a minor version are supported")}
	}
	return []Finding{good(check, "the data was written by kelp "+wrote.Version)}
}
