package changes

import "slices"

// dropRestoredRevisions removes the history that a restore of a namespace or a migration has copied, except for
// the revision with which the workload began. All such revisions have the time of the restore, so the steps
// between them would look like recent updates. The revisions must be sorted.
func (n *node) dropRestoredRevisions() {
	for _, last := range slices.Backward(n.revisions) {
		if !n.beganWith(last) {
			continue
		}
		n.revisions = slices.DeleteFunc(n.revisions, func(r revision) bool {
			return r.name != last.name && r.number <= last.number && r.created.Sub(last.created).Abs() <= installTime
		})
		return
	}
}

// beganWith reports whether a revision existed when its workload was created, and the workload has not returned
// to that revision later.
func (n *node) beganWith(r revision) bool {
	created := n.GetCreationTimestamp().Time
	installed := created.Add(installTime)
	existed := !r.created.After(created) || n.Name.Kind == cronJob // a restore creates Jobs in any order with CronJobs
	return existed && !r.began.After(installed)
}
