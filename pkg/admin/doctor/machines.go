package doctor

import (
	"github.com/kelp-project/kelp/pkg/apis/names"
)

// checkMachines reports copies of machines, and servers with an old copy of the data. The components
// that find them stay ready, because this server is not affected, and have no other messages.
func checkMachines(e Evidence) []Finding {
	if e.Status == nil {
		return nil
	}
	var list []Finding
	for _, c := range e.Status.Components {
		switch {
		case c.Note == "":
		case c.Name == names.MachineRegistry:
			list = append(list, problem(subjectNodes, c.Note, "the other one probably has a copy of the disk; it is rejected, and the registered one is not affected",
				"on the other one: kelp doctor"))
		case c.Name == names.Fencing:
			list = append(list, problem(subjectDatastore, c.Note, "it was probably restored from a backup of the machine; writes to it do not reach this cluster",
				"it steps back and rejoins by itself; if this finding stays, on that server: systemctl stop kelp"))
		}
	}
	return list
}
