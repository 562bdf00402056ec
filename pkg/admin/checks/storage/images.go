package storage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
)

// CheckImages names each image that nodes cannot get, and the servers that lack copies of others.
func CheckImages(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	var lacking issue.Groups
	for _, image := range e.Images.List {
		if len(image.Servers) == 0 {
			list = append(list, lostImage(image))
			continue
		}
		for _, m := range image.Missing {
			if !m.Unreachable { // other checks report that
				cause := cmp.Or(m.Reason, "it is copying the image from another server")
				lacking.Add(m.Server, issue.NewWarning(issue.SubjectImages, fmt.Sprintf("server %s lacks the imported image %s", m.Server, image.Name), cause, "kelp image list -o wide"))
			}
		}
	}
	list = append(list, lacking.Issues()...)
	if len(list) == 0 && len(e.Images.List) > 0 {
		return []issue.Issue{issue.NewGood(issue.SubjectImages, "all servers that respond have the imported images")}
	}
	return list
}

func lostImage(image imagestore.Status) issue.Issue {
	var unreachable []string
	for _, m := range image.Missing {
		if m.Unreachable {
			unreachable = append(unreachable, m.Server)
		}
	}
	if len(unreachable) == len(image.Missing) {
		return issue.NewUnknown(issue.SubjectImages, fmt.Sprintf("imported image %s was not checked: no server responded in time", image.Name))
	}
	next := []string{"import its archive again: kelp image import FILE", suggest.Deleting("or delete its name from the cluster", suggest.Command("kelp", "image", "delete", image.Name))}
	if len(unreachable) > 0 {
		return issue.NewProblem(issue.SubjectImages, fmt.Sprintf("imported image %s is missing on all servers that respond", image.Name),
			"no response from "+strings.Join(unreachable, ", "), slices.Insert(next, 0, "start these servers")...)
	}
	return issue.NewProblem(issue.SubjectImages, fmt.Sprintf("imported image %s is missing on all servers", image.Name),
		"its files may have been damaged, or the cluster may have been restored without its bucket or directory: snapshots contain only the names of images", next...)
}
