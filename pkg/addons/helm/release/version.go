package release

import (
	"errors"
	"fmt"
	"os"
	"regexp"

	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/repo/v1"

	"golang.org/x/sys/unix"
)

// exactVersion matches versions, as opposed to ranges such as ^1.2.
var exactVersion = regexp.MustCompile(`^v?\d+\.\d+\.\d+([-+][0-9A-Za-z.+-]+)?$`)

// IsVersion reports whether a text is a version, as opposed to a range.
func IsVersion(text string) bool { return exactVersion.MatchString(text) }

// find returns the newest version of a chart in the index of a repository that matches version. An
// empty version excludes pre-releases.
func find(index []byte, name, version string) (*repo.ChartVersion, error) {
	// Helm reads an index only from a file. This one is in memory.
	fd, err := unix.MemfdCreate("index.yaml", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create file for the index: %w", err)
	}
	file := os.NewFile(uintptr(fd), "index.yaml")
	defer file.Close()
	if _, err := file.Write(index); err != nil {
		return nil, fmt.Errorf("write index: %w", err)
	}
	all, err := repo.LoadIndexFile(fmt.Sprintf("/proc/self/fd/%d", fd))
	if err != nil {
		return nil, err
	}
	found, err := all.Get(name, version)
	switch {
	case errors.Is(err, repo.ErrNoChartName):
		return nil, fmt.Errorf("has no chart %s", name)
	case err != nil:
		return nil, fmt.Errorf("chart %s has no version that matches %q", name, version)
	case len(found.URLs) == 0:
		return nil, fmt.Errorf("chart %s %s has no URL", name, found.Version)
	}
	return found, nil
}

// Newest returns the newest of several versions that matches a version or range, as in find. It
// returns false if there is none.
func Newest(versions []string, wanted string) (string, bool) {
	index := repo.NewIndexFile()
	for _, v := range versions {
		index.Entries[""] = append(index.Entries[""], &repo.ChartVersion{Metadata: &chart.Metadata{Version: v}})
	}
	index.SortEntries()
	found, err := index.Get("", wanted)
	if err != nil {
		return "", false
	}
	return found.Version, true
}
