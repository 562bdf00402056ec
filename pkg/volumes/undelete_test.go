package volumes

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestNodeCannotPassItsDataOffAsNewest(t *testing.T) {
	t.Parallel()
	entry := func(id, node, directory string) Deleted {
		return Deleted{Node: node, Entry: volumedir.Entry{ID: id, Directory: directory, Origin: volumedir.Origin{Claim: "shop/data"}}}
	}
	trash := Trash{Entries: []Deleted{entry("old", "a", "first"), entry("new", "b", "second")}}
	for name, c := range map[string]struct {
		id      string
		current whereabouts
		want    string // "" for a choice
	}{
		"no claim":         {},
		"unrelated volume": {current: whereabouts{"a", "first"}},
		"claim's node":     {current: whereabouts{"b", "third"}, want: "new"},
		"moved volume":     {current: whereabouts{"a", "second"}, want: "new"},
		"named":            {id: "old", want: "old"},
	} {
		got, err := chooseEntry(trash, UndeleteRequest{Claim: "shop/data", ID: c.id}, c.current)
		offersChoice := strings.Contains(fmt.Sprint(err), "--id old")
		if got.ID != c.want || offersChoice != (c.want == "") {
			t.Errorf("%s: chose %q, %v", name, got.ID, err)
		}
	}
}

func TestUndeleteAfterMoveNeedsNoChoice(t *testing.T) {
	t.Parallel()
	var trash Trash
	add := func(node string, reason volumedir.Reason) (Deleted, error) {
		e := volumedir.Entry{ID: node + string(reason), Origin: volumedir.Origin{Claim: "shop/data", Reason: reason}}
		trash.Entries = append(trash.Entries, Deleted{Node: node, Entry: e})
		return chooseEntry(trash, UndeleteRequest{Claim: "shop/data"}, whereabouts{})
	}
	for _, reason := range []volumedir.Reason{volumedir.DataReplaced, volumedir.VolumeMoved} {
		_, err := add("source", reason)
		must(t, err)
	}
	if got, err := add("target", volumedir.ClaimDeleted); err != nil || got.Node != "target" {
		t.Errorf("chose the data on %q, want that on the target of the move: %v", got.Node, err)
	}
	_, err := add("stranger", volumedir.ClaimDeleted)
	expectError(t, err, "choose one")
}
