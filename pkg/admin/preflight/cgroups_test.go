package preflight

import "testing"

func TestReadOnlyCgroupsAreAnError(t *testing.T) {
	t.Parallel()
	found := checkCgroups(Cgroups{Unified: true, Controllers: requiredControllers, ReadOnly: true})
	if len(found) != 1 || found[0].Level != Error {
		t.Errorf("got %v, want an error", found)
	}
}
