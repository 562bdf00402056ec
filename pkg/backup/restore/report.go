package restore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// Report is what a restore has done besides replacing the datastore, and what it leaves to the user.
type Report struct {
	Settings    []string // paths of the settings in ConfigFile
	ConfigFile  string
	Files       int      // installed manifests, chart archives and files that settings refer to
	FilesDir    string   // has the files of all servers, "" if the snapshot has none
	LeftOut     []string // settings and files, each with the reason
	Missing     []string // what the snapshot lacks
	Fallback    []string // mistakes in inputs, in whose place the next start uses the last working inputs
	Rejected    []string // mistakes in inputs with which kelp starts
	Backups     []string // of volumes, next to the snapshot, that need a command of the user
	Volumes     *snapshotfile.Volumes
	Images      []string       // imported ones, if this machine is new and so lacks them
	LacksImages []string       // those of them that the backups do not have in full
	OnlyBackups bool           // missing volumes get no other copies
	Tied        []string       // workloads that can run only on lost machines, each with the reason
	RollBack    bool           // volumes that exist are replaced
	Drill       *fencing.Drill // nil unless the restore is one

	Removed []string // machines that the next start removes
	Agents  []string // agents that stay, if they cannot know the address of this server
	Server  string   // its URL

	// WayBack is the name of the snapshot of the data that was replaced, or "".
	WayBack string

	keepsInputs bool // the last valid configuration and the last working inputs stay
}

func (r *Report) addMachines(all []registry.Machine, lost []lostMachine, node, api string) {
	r.Removed, r.Server = lostNames(lost), "https://"+api
	stays := func(m registry.Machine) bool { return m.Name != node && !slices.Contains(r.Removed, m.Name) }
	// Agents know the address of each server in the snapshot.
	reachable := slices.ContainsFunc(all, func(m registry.Machine) bool {
		responds := m.API == api || stays(m)
		return m.Role == registry.Server && responds
	})
	for _, m := range all {
		if m.Role == registry.Agent && !reachable && stays(m) {
			r.Agents = append(r.Agents, m.Name)
		}
	}
}

// String returns the report as lines for the user: what the restore has done, and then what needs an action.
// It is empty if there is nothing to report.
func (r Report) String() string {
	var b strings.Builder
	list := func(heading string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(&b, "%s:\n  %s\n", heading, strings.Join(items, "\n  "))
		}
	}
	b.WriteString(r.installed())
	if len(r.Removed) > 0 && r.Drill == nil {
		fmt.Fprintf(&b, "The start removes the lost machines from the cluster: %s.\n", strings.Join(r.Removed, ", "))
	}
	b.WriteString(r.volumes())
	list("Correct these inputs; until then, kelp uses the last ones that worked", r.Fallback)
	list("Correct these inputs, which kelp rejects", r.Rejected)
	if r.FilesDir != "" {
		list(fmt.Sprintf("Left out (the old server's files are in %s)", r.FilesDir), r.LeftOut)
	} else {
		list("Left out", r.LeftOut)
	}
	list("The snapshot lacks", r.Missing)
	list("The backups lack these images; unless another server has them, run kelp image import after the start", r.LacksImages)
	list("Backups of volumes", r.Backups)
	if r.Drill != nil {
		list("These workloads are tied to nodes of the original, which only a drill ignores", r.Tied)
		return b.String() + r.drill()
	}
	list("These workloads are tied to lost nodes, and wait until you change them or label a node", r.Tied)
	if len(r.Agents) > 0 {
		fmt.Fprintf(&b, "These agents do not know this server: %[1]s. Unless a name or a load balancer leads them here, run on each of them:\n"+
			"  mkdir -p %[2]s; echo 'server: \"%[3]s\"' >%[2]s/99-server.yaml; systemctl restart kelp-agent\n"+
			"For an agent that is lost, run here after the start: kelp node evict NAME\n",
			strings.Join(r.Agents, ", "), config.DropIns(config.DefaultFile), r.Server)
	}
	return b.String()
}

// installed returns the line about the settings and files of a new machine, or "".
func (r Report) installed() string {
	switch {
	case r.ConfigFile != "" && r.Files > 0:
		return fmt.Sprintf("Wrote the settings to %s, and installed manifests and other files: %d.\n", r.ConfigFile, r.Files)
	case r.ConfigFile != "":
		return fmt.Sprintf("Wrote the settings to %s.\n", r.ConfigFile)
	case r.Files > 0:
		return fmt.Sprintf("Installed manifests and other files: %d.\n", r.Files)
	}
	return ""
}

// drill returns the lines about a drill.
func (r Report) drill() string {
	reach := "nothing outside this machine"
	if len(r.Drill.Allow) > 0 {
		reach = "only this machine and " + strings.Join(config.Texts(r.Drill.Allow), ", ")
	}
	return fmt.Sprintf("This is a drill: the original is not changed, the pods reach %s, and kelp status lists what is back.\n"+
		"To end the drill and delete kelp with all its data on this machine: %s\n", reach, packaging.RemoveCommand())
}

// volumes returns the line about volumes, or "".
func (r Report) volumes() string {
	const progress = "; kelp volume list shows the progress.\n"
	source := "newest copy"
	if r.OnlyBackups {
		source = "newest backup"
	}
	hours := volumes.RollBackPeriod.Hours()
	switch {
	case r.Volumes != nil && r.RollBack:
		return fmt.Sprintf("Volumes in the snapshot: %d. The start replaces their data, if it can within %.0f hours"+progress, r.Volumes.Count, hours)
	case r.Volumes != nil:
		return fmt.Sprintf("Volumes in the snapshot: %d. The start gives each missing volume its %s, and the others keep their data"+progress, r.Volumes.Count, source)
	case r.RollBack:
		return fmt.Sprintf("The snapshot has no volumes. The start gives each volume its last backup before the snapshot, if it can within %.0f hours"+progress, hours)
	case len(r.Removed) > 0:
		return fmt.Sprintf("The snapshot has no volumes. The start gives each lost volume its %s, if it has one"+progress, source)
	}
	return ""
}
