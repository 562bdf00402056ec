package store

import "regexp"

// namespaceName matches the names that package deletions gives its snapshots. Those of the cluster end with a date.
var namespaceName = regexp.MustCompile(`^deleted-([a-z0-9-]+)-[0-9]+-[0-9]+$`)

// NamespaceInName returns the namespace if a name is that of a snapshot of deleted objects, and otherwise "".
func NamespaceInName(name string) string {
	match := namespaceName.FindStringSubmatch(ObjectName(name))
	if match == nil {
		return ""
	}
	return match[1]
}
