package formatstest

// The machines of a second cluster, since format 6. Their node names end with the number of the format.
const (
	// Restored is the only server, with SQLite. It was restored from a snapshot.
	Restored = "restored"
	// Reverted is an agent whose volume disk was put back to an older state: together with that restore,
	// and again later.
	Reverted = "reverted"
)

// The claims of that cluster. It also has CopiedClaim, with its volume on Reverted and a standby copy on
// Restored.
const (
	// WipedClaim is on Restored. Its BackedUpFile contained BackedUp in a backup from before the restore,
	// and is empty in a later backup.
	WipedClaim = "old/wiped"
	// MovedClaim is on Reverted. The restore has undone its move to Restored, so only a backup contains
	// Diverged, in BackedUpFile. A later backup contains BackedUp.
	MovedClaim = "old/moved"
	// Diverged is a write that a volume lacks. The trash of Restored also has a former standby copy of
	// CopiedClaim, whose CopiedFile contains Copied and then Diverged.
	Diverged = "diverged,"
)

// PrintedHistory is a file in the data directories of Restored and Troubled, with the output of kelp history -o json.
const PrintedHistory = "printed-history.json"
