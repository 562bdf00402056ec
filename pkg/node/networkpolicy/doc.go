// Package networkpolicy enforces NetworkPolicies on the pods of a node with nftables.
//
// All rules are in one table, kelp_policy. Verdict maps lead from the address of an isolated
// pod to the chain of all pods that the same policies select. That chain jumps to a chain
// per policy, with rules for what the policy allows. Rules refer to sets of pods: one per
// distinct selector, shared by all policies.
//
// compile.go translates a policy without knowing any pod. state.go computes the table from
// what the API server and containerd report, and table.go writes only the differences, in
// one transaction. The whole table is replaced at the start, after another program has
// removed it, and when the kernel refuses a difference. It stays when kelp stops.
//
// admission.go lets a pod's containers start only when its rules are in place. Without a
// server, a static pod starts if it has hostNetwork, or if its namespace had no policy when
// the node last read them. counting.go adds the rules with which the kernel counts what it
// rejects.
package networkpolicy
