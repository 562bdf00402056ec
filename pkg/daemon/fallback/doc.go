// Package fallback keeps the last working inputs of each component, and starts a component with them if
// it fails with the user's current inputs:
//
//	inputs on disk ─► check ─► start ─► ready ─► record
//	      │             │ fails  │ fails, and the inputs differ from the record
//	      └─ followed   └────────┴─► start with the record, and report start-fallback
//
// The check is best effort, because upstream finds some mistakes only when it starts. The Keeper writes
// an attempt to disk before a component starts with changed inputs, so it also learns of a crash. A start
// with unchanged inputs writes nothing.
//
// While kelp runs, the Keeper checks the inputs of the next start whenever they change. It restarts kelp
// when the inputs of a component on the fallback have changed and pass the check.
package fallback
