// Package copies lists where the data of a claim is, and chooses what a recovery takes.
//
//	PersistentVolumes ─┐
//	nodes: directories ├─► List ─► copies of a claim ─► Choose ─► one to take, and those passed over
//	       and trash   │
//	backups ───────────┘
//
// FormerVolumes finds among these copies the data that a claim lacks because it was created again, and StartOf
// decides whether such a claim waits for that data.
//
// Fates says for each copy whether it stays, why, and for how long. Nothing else permits a deletion.
//
// Its functions are pure. Package volumes collects the Facts, and acts on a Choice.
package copies
