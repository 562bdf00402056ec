package changes

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// changesOfData returns what kelp has done to the volume of a claim. That restarts the pods, so a failure seems to begin
// with it. If the pods had failed before, it was an attempt at a repair, and does not count.
func (g *graph) changesOfData(n *node) (list []change) {
	for i := range g.Volumes.Changes {
		if d := &g.Volumes.Changes[i]; n.Name.Kind == claim && d.Claim == n.Name.Namespace+"/"+n.Name.Name && !d.WasFailing {
			list = append(list, change{object: n, action: refilled, at: d.Began, latest: d.Time, data: d})
		}
	}
	return list
}

// describeData returns a phrase such as "the import into claim shop/data at 11:56, which replaced its data".
func describeData(d *volumes.DataChange, when string) string {
	text := "the " + d.Action + " of the volume of claim " + d.Claim + when
	if d.Replaced {
		text += ", which replaced its data"
	}
	return text
}

// wayBackOfData returns "" if the claim had no data before. An undelete takes the newest entry of the trash, so it only
// takes back the last change.
func (g *graph) wayBackOfData(c change) string {
	d := c.data
	isLast := !slices.ContainsFunc(g.Volumes.Changes, func(other volumes.DataChange) bool { return other.Claim == d.Claim && other.Began.After(d.Began) })
	switch {
	case !isLast:
		return "go back: choose an earlier copy of the data from: " + suggest.Command("kelp", "volume", "list", d.Claim)
	case d.FromDir != "":
		return "go back: " + suggest.Command("kelp", "volume", "move", d.Claim, d.From, "--dir", d.FromDir)
	case d.From != "":
		return "go back: " + suggest.Command("kelp", "volume", "move", d.Claim, d.From)
	case d.Replaced:
		return "go back: swap its data with the replaced data in the trash: " + suggest.Command("kelp", "volume", "undelete", d.Claim)
	}
	return ""
}
