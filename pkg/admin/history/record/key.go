package record

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// The kinds that views show as parts of a node.
const (
	KindDisk  period.Kind = "disk"  // named NODE:DIRECTORY
	KindShare period.Kind = "share" // named NODE:DIRECTORY:KIND OF FILES
)

// Limits says how many things of each kind have series of their own.
var Limits = map[period.Kind]int{
	period.KindSite: 120, period.KindService: 50, period.KindWorkload: 150, period.KindClaim: 100, period.KindNode: 50, KindDisk: 100, KindShare: 100,
}

// Key identifies a thing.
type Key struct {
	Kind period.Kind `json:"kind"`
	Name string      `json:"name"`
}

// Others returns the key of the sum that takes a thing without a series of its own.
func (k Key) Others() Key { return Key{k.Kind, period.Others} }

// Compare orders keys by kind and name.
func (k Key) Compare(other Key) int {
	return cmp.Or(cmp.Compare(k.Kind, other.Kind), cmp.Compare(k.Name, other.Name))
}

// Namespace returns that of a site, a Service, a workload or a claim, or else "".
func (k Key) Namespace() string {
	parts := strings.Split(k.Name, "/")
	beginsWithKind := k.Kind == "" || k.Kind == period.KindSite || k.Kind == period.KindService || k.Kind == period.KindWorkload
	switch {
	case k.Kind == period.KindClaim && len(parts) > 1:
		return parts[0]
	case beginsWithKind && len(parts) > 2:
		return parts[1]
	}
	return ""
}

// Node returns the name of a node, or of the one that has a disk or a share, or else "".
func (k Key) Node() string {
	if k.Kind != period.KindNode && k.Kind != KindDisk && k.Kind != KindShare {
		return ""
	}
	node, _, _ := strings.Cut(k.Name, ":")
	return node
}

// Owner identifies the namespace or the node that can cause any number of such things and their events.
func (k Key) Owner() string { return k.Namespace() + ":" + k.Node() }

// Beyond returns the things that exceed the limit of their kind. Those with the least weight do.
func Beyond(weights map[Key]float64) (list []Key) {
	keys := slices.SortedFunc(maps.Keys(weights), func(a, b Key) int {
		return cmp.Or(cmp.Compare(weights[b], weights[a]), a.Compare(b))
	})
	counts := map[period.Kind]int{}
	for _, k := range keys {
		if k == k.Others() {
			continue
		}
		counts[k.Kind]++
		if counts[k.Kind] > Limits[k.Kind] {
			list = append(list, k)
		}
	}
	return list
}

// KeyOf returns the key of an object with a verdict. Its kind is empty if the object has no series.
func KeyOf(category issue.Category, o objects.Name) Key {
	switch {
	case category == issue.Site:
		return Key{period.KindSite, o.ID()}
	case category == issue.Service:
		return Key{period.KindService, o.ID()}
	case category == issue.Workload:
		return Key{period.KindWorkload, o.ID()}
	case category == issue.Machine:
		return Key{period.KindNode, o.Name}
	case o.Kind == "PersistentVolumeClaim":
		return Key{period.KindClaim, o.Namespace + "/" + o.Name}
	}
	return Key{Name: o.ID()}
}
