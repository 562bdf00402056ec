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
	Newest      []string // the backup of each volume next to the snapshot
	NewerData   bool     // volumes can have data that is newer than the snapshot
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

// String returns the report as paragraphs for the user. It is empty if there is nothing to report.
func (r Report) String() string {
	var b strings.Builder
	list := func(heading string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(&b, "\n%s:\n  %s\n", heading, strings.Join(items, "\n  "))
		}
	}
	list("Wrote these settings to "+r.ConfigFile, r.Settings)
	if r.Files > 0 {
		fmt.Fprintf(&b, "\nInstalled manifests, chart archives and files that the settings refer to: %d\n", r.Files)
	}
	list("Left out", r.LeftOut)
	list("The snapshot lacks", r.Missing)
	stored := slices.DeleteFunc(slices.Clone(r.Images), func(name string) bool { return slices.Contains(r.LacksImages, name) })
	list("The backups lack these imported images. Unless another server has them, run kelp image import for them after the start", r.LacksImages)
	list("The next start gets these imported images from the backups, and kelp doctor names those that it cannot read", stored)
	if r.FilesDir != "" {
		fmt.Fprintf(&b, "\nThe configuration, manifests and chart archives of all servers are in %s\n", r.FilesDir)
	}
	b.WriteString(r.volumes())
	list("The newest backups next to the snapshot (for a claim that it lacks, run kelp volume restore CLAIM after the start)", r.Newest)
	if r.NewerData {
		b.WriteString("\nVolumes can have data that is newer than the snapshot. If you have updated an application since the snapshot, " +
			"its older version will start with that data, so repeat the update right after the start.\n")
	}
	if r.Drill != nil {
		list("These workloads are tied to nodes of the original. The drill ignores that, but a recovery does not", r.Tied)
		return b.String() + r.drill()
	}
	list("These workloads are tied to lost nodes. They start when you change them, or label a node with kelp kubectl label node", r.Tied)
	if r.RollBack {
		fmt.Fprintf(&b, "A volume that is not replaced within %.0f hours keeps its data. kelp volume list names the newer data that a rollback passes over.\n", volumes.RollBackPeriod.Hours())
	}
	list("The next start removes these lost machines from the cluster", r.Removed)
	list("These agents stay in the cluster", r.Agents)
	if len(r.Agents) > 0 {
		fmt.Fprintf(&b, "Unless they connect through a name or a load balancer that now leads here, run on each of them:\n"+
			"  mkdir -p %[1]s\n  echo 'server: \"%[2]s\"' >%[1]s/99-server.yaml\n  systemctl restart kelp-agent\n"+
			"For an agent that is lost, run on this server:\n  kelp node evict NAME\n  kelp volume restore --lost\n", config.DropIns(config.DefaultFile), r.Server)
	}
	return b.String()
}

// drill returns the paragraph about a drill.
func (r Report) drill() string {
	reach := "nothing outside this machine"
	if len(r.Drill.Allow) > 0 {
		reach = "only this machine and " + strings.Join(config.Texts(r.Drill.Allow), ", ")
	}
	return "\nThis is a drill. All pods and volumes come to this machine, and the original is not changed.\n" +
		"The pods reach " + reach + ".\n" +
		"kelp status lists what is back. To end the drill and delete kelp with all its data on this machine: " + packaging.RemoveCommand() + "\n"
}

// volumes returns the paragraph about volumes.
func (r Report) volumes() string {
	const progress = " The command kelp volume list shows the progress.\n"
	source := "newest copy, which can be in the trash of a node"
	if r.OnlyBackups {
		source = "newest backup"
	}
	switch {
	case r.Volumes != nil && r.RollBack:
		return fmt.Sprintf("\nVolumes in the snapshot: %d. The next start replaces their data."+progress, r.Volumes.Count)
	case r.Volumes != nil:
		return fmt.Sprintf("\nVolumes in the snapshot: %d. The next start gives each lost or missing one its %s. The others keep their data."+progress, r.Volumes.Count, source)
	case r.RollBack:
		return "\nThe snapshot has no volumes. The next start replaces the data of each volume by its last backup before the snapshot, if it has one." + progress
	case len(r.Removed) > 0:
		return "\nThe snapshot has no volumes. The next start gives each lost volume its " + source + ", if it has one.\n"
	}
	return ""
}
