// Package bootguard protects the first start of a new version of kelp: if the new version does not
// become ready, the old one is started again, whether it exits, panics, hangs or the machine loses
// power.
//
// The old program starts the new one:
//
//	kelp (old) -> upgrade pending? - no  -> runs
//	                               - yes -> counts the start -> executes kelp.next (new)
//	                                        -> ready: renames kelp to kelp.previous, kelp.next to kelp
//	                               - failed, or three starts -> removes kelp.next -> runs
//
// So the program kelp always works, and the old version handles all failures of the new one. Store
// is the directory with the pending upgrade and the outcome of the last one; each change is one
// rename. Boot must be called first at each start. Guard confirms the upgrade or starts the
// rollback.
package bootguard
