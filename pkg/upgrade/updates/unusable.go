package updates

import (
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// maxArchitecture limits a text that a node reports about itself.
const maxArchitecture = 20

// unusable is a newer release in the list that the cluster cannot install.
type unusable struct {
	releases.Release
	text string
}

// unusableReleases returns these releases, the oldest first.
func (f Facts) unusableReleases() (list []unusable) {
	listed := slices.DeleteFunc(f.newer(), func(r releases.Release) bool { return r.Withdrawn })
	hasNextMinor := false
	for i, r := range listed {
		hasNextMinor = hasNextMinor || f.minorsAhead(r.Version) == 1
		isOutOfReach := f.minorsAhead(r.Version) > 1 && !hasNextMinor
		var text string
		switch {
		case slices.Contains(f.Catalog.Forged, r.Version):
			text = "is ignored, because its signature is wrong"
		case slices.Contains(f.Catalog.Unread, r.Version):
			text = "cannot be installed, because its signature could not be downloaded from " + directoryOf(r)
		case slices.Contains(f.Catalog.Drafts, r.Version):
			text = "cannot be installed, because its signature is missing at " + directoryOf(r) + "; it may not be published yet"
		case f.missingArchitecture(r) != "":
			text = "cannot be installed, because it has no binary for " + f.missingArchitecture(r)
		case isOutOfReach && i == len(listed)-1:
			text = "cannot be installed, because an upgrade must not skip a minor release of Kubernetes, " +
				"and the list of releases lacks the next minor release"
		default:
			continue
		}
		list = append(list, unusable{r, "kelp " + r.Version + " " + text})
	}
	return list
}

func (f Facts) isInstallable(r releases.Release) bool {
	return f.Catalog.offers(r) && f.missingArchitecture(r) == ""
}

// missingArchitecture returns the architecture of a node for which a release has no binary, or "".
func (f Facts) missingArchitecture(r releases.Release) string {
	for _, n := range f.Nodes {
		if n.Architecture != "" && r.Checksums[n.Architecture] == "" {
			return printable.Line(printable.Shorten(n.Architecture, maxArchitecture))
		}
	}
	return ""
}

// whyPatchesStop names a release that is past its delay and unusable, or returns "". A later release that
// can be installed makes up for it.
func (f Facts) whyPatchesStop() string {
	if !f.Settings.Install || f.Catalog.fault(f.Now) != "" {
		return ""
	}
	for _, u := range slices.Backward(f.unusableReleases()) {
		isPastDelay := !u.Date.Add(time.Duration(f.Settings.Delay)).After(f.Now)
		if isPastDelay && !f.hasUsableSuccessor(u.Release) {
			return u.text
		}
	}
	return ""
}

// hasUsableSuccessor reports whether a later release with the same minor release of Kubernetes is offered.
func (f Facts) hasUsableSuccessor(r releases.Release) bool {
	for _, other := range f.newer() {
		isSuccessor := other.Kubernetes() == r.Kubernetes() && releases.Compare(other.Version, r.Version) > 0
		if isSuccessor && f.isInstallable(other) {
			return true
		}
	}
	return false
}
