// Package namespace restores one namespace from a snapshot into the running cluster:
//
//	choose a state ─► select objects ─► compare with the cluster ─► find the data of claims ─► create in phases
//
// A History chooses the state if the user names no snapshot. Restore creates objects through the API, and leaves those
// that exist alone. A new object has the field manager fieldowner.Restore until it has its status, owners and former
// managers. That is all the state that a second run needs to continue an interrupted one.
//
// Migrate does the same for all objects that kubectl has exported from k3s.
//
// The chosen state is the newest with an object that has been deleted since. RoleBindings and objects that
// controllers replace do not count. An earlier deletion is undone, too, if a workload refers to its object, if data
// or settings would come back without any workload, or if it deleted only a Secret, a ConfigMap or a claim at most 15
// minutes before the last loss. Other deletions were probably intended, and are only named.
//
// Configuration is created first, then claims, custom resources and workloads, and last the objects that could reject
// or change them, such as quotas and webhooks. While a claim is rejected, no StatefulSet or custom resource is
// created, because it could create an empty claim with that name. A ClusterRole is skipped if a binding outside the
// namespace or an aggregated role would pass on its rights, because any user of the namespace can have named it.
package namespace
