package updates

import (
	"slices"
	"time"

	semver "k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// versions returns those that run in the cluster, the oldest first.
func (f Facts) versions() []string {
	list := []string{f.Own.Version}
	for _, n := range f.Nodes {
		if n.Version != "" { // a kubelet has registered it
			list = append(list, n.Version)
		}
	}
	slices.SortFunc(list, releases.Compare)
	return slices.Compact(list)
}

// newer returns the releases that at least one node lacks and the leader has not passed, the oldest first.
func (f Facts) newer() []releases.Release {
	running := f.versions()
	return slices.DeleteFunc(slices.Clone(f.Catalog.List.Releases), func(r releases.Release) bool {
		return releases.Compare(r.Version, running[0]) <= 0 || releases.Compare(r.Version, f.Own.Version) < 0
	})
}

// minorsAhead returns by how many minor releases of Kubernetes a version is ahead of the leader.
func (f Facts) minorsAhead(version string) int { return minorOf(version) - minorOf(f.Own.Version) }

func minorOf(version string) int {
	const minorsPerMajor = 1000
	v, err := semver.ParseGeneric(version)
	if err != nil {
		return 0
	}
	return int(v.Major()*minorsPerMajor + v.Minor())
}

// wasTakenBack also asks the nodes, because a restore of the cluster takes the state back in time.
func (s *State) wasTakenBack(f Facts, version string) bool {
	for _, n := range f.Nodes {
		for _, left := range n.Report.Left {
			isExcused := left.ByUpgrade && slices.Contains(s.Retryable, version)
			if left.Version == version && !isExcused {
				return true
			}
		}
	}
	return slices.Contains(s.Blocked, version)
}

// offer says whether and when kelp installs a release by itself.
func (s *State) offer(f Facts, r releases.Release) Offer {
	o := Offer{Version: r.Version, Date: r.Date, Command: "kelp upgrade --cluster --check-applications "}
	if f.Catalog.KeyFile != "" {
		o.Command += "--public-key " + printable.ShellWord(f.Catalog.KeyFile) + " "
	}
	o.Command += printable.ShellWord(directoryOf(r))
	if f.minorsAhead(r.Version) > 0 {
		o.RemovedAPIs = f.Catalog.APIs.describe(r)
	}
	packaged := slices.IndexFunc(f.Nodes, func(n Node) bool { return n.Report.Packaged })
	switch manual := f.manualUpTo(r); {
	case packaged >= 0:
		o.Obstacle = f.Nodes[packaged].Name + " was installed from a package: get the new one from " + directoryOf(r)
		o.Command = ""
	case s.wasTakenBack(f, r.Version):
		o.Obstacle = "it was taken back or cancelled, and kelp does not try it again"
	case len(f.WithoutNode) > 0:
		o.Obstacle = "server " + f.WithoutNode[0] + " has no Node: run kelp upgrade on it first"
	case r.Line() != f.Own.Line():
		o.Obstacle = "it has " + r.Line() + ", so kelp could not take it back: read its upgrade notes"
	case manual != "":
		o.Obstacle = manual + " needs a person: read its upgrade notes"
	case !f.Settings.Install:
		o.Obstacle = "updates.install is not set"
	default:
		o.Due = r.Date.Add(time.Duration(f.Settings.Delay))
	}
	return o
}

// manualUpTo returns a release with that mark on the way to another one, or "". Its steps cannot be skipped.
func (f Facts) manualUpTo(r releases.Release) string {
	oldest := f.versions()[0]
	for _, other := range f.Catalog.List.Releases {
		if other.Manual && releases.Compare(other.Version, oldest) > 0 && releases.Compare(other.Version, r.Version) <= 0 {
			return other.Version
		}
	}
	return ""
}

// choose returns the offers that are worth telling, and the release to install now, or nil.
func (s *State) choose(f Facts) (offers []Offer, due *releases.Release) {
	if f.Catalog.fault(f.Now) != "" {
		return nil, nil
	}
	var hasPatch, hasOther bool
	for _, r := range slices.Backward(f.newer()) {
		if !f.isInstallable(r) || f.minorsAhead(r.Version) > 1 {
			continue
		}
		o := s.offer(f, r)
		isPatch := r.Line() == f.Own.Line()
		isDue := o.Obstacle == "" && !o.Due.After(f.Now)
		isNewestPatch := isPatch && !hasPatch
		isNewestOther := !isPatch && !hasOther
		if isDue || isNewestPatch || isNewestOther {
			offers = append(offers, o)
		}
		if isDue {
			return offers, &r
		}
		if isPatch && s.wasTakenBack(f, r.Version) { // those that it has skipped may share its fault
			break
		}
		hasPatch = hasPatch || isPatch
		hasOther = hasOther || !isPatch
	}
	return offers, nil
}

// withdrawn returns the versions in the cluster that have that mark.
func (f Facts) withdrawn() []string {
	return slices.DeleteFunc(f.versions(), func(version string) bool {
		r := f.Catalog.List.Find(version)
		return r == nil || !r.Withdrawn
	})
}

func withdrawalOf(version string) string {
	return "kelp " + version + " runs in this cluster, and its publisher has withdrawn it: read its release notes"
}

// summarize updates the summary, and returns the release to install now, or nil.
func (s *State) summarize(f Facts) (due *releases.Release) {
	sum := Summary{Install: s.Summary.Install, Reboot: s.Summary.Reboot}
	sum.Install.Enabled = f.Settings.Install
	sum.Reboot.Enabled = f.Settings.Reboot
	if f.Catalog.URL != "" || f.Settings.Install {
		sum.Checked = f.Catalog.Tried
		sum.Problem = f.Catalog.fault(f.Now)
	}
	sum.Available, due = s.choose(f)
	sum.Warnings = s.secondAttempts(sum.Available)
	for _, version := range f.withdrawn() {
		sum.Warnings = append(sum.Warnings, withdrawalOf(version))
	}
	for _, u := range f.unusableReleases() {
		sum.Warnings = append(sum.Warnings, u.text)
	}
	if w := windowAt(f.Settings, f.Now); f.Settings.Install || f.Settings.Reboot {
		sum.NextWindow = w.next.UTC()
		if !w.opened.IsZero() {
			sum.OpenUntil = w.end().UTC()
		}
	}
	s.Summary = sum
	return due
}
