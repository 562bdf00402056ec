package repository

import "strings"

// NameFor returns the name of a new repository. That of a static volume can be long, and contain dots.
func NameFor(volume, id string) string {
	return strings.ReplaceAll(volume[:min(len(volume), 64)], ".", "-") + "-" + id
}
