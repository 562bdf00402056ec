package volumedir

import "time"

// Fate says whether a copy of a volume stays, why, and for how long. Only package copies decides that.
type Fate struct {
	Kind FateKind `json:"kind"`
	Why  Why      `json:"reason"`
	// LeftSeconds is for how long kelp must still run before the copy expires. It is zero if time changes nothing.
	LeftSeconds int64 `json:"leftSeconds,omitempty"`
}

// FateKind says what can delete a copy. An unknown kind allows nothing.
type FateKind string

// The kinds.
const (
	Keep       FateKind = "keep"
	LastResort FateKind = "last-resort" // a full disk deletes it after all spare copies
	Spare      FateKind = "spare"       // a full disk deletes it before its time
	Expired    FateKind = "expired"
)

// Why is the reason for a fate.
type Why string

// The reasons. Their texts say what they mean.
const (
	WhyInUse         Why = "in-use"
	WhyStandby       Why = "standby"
	WhyRetained      Why = "retained"
	WhyNoVolume      Why = "no-volume"
	WhyLeaving       Why = "leaving"
	WhyUnreadable    Why = "unreadable"
	WhyDiverged      Why = "diverged"
	WhyAwaited       Why = "awaited"
	WhyLacked        Why = "lacked"
	WhyClaimIsBack   Why = "claim-is-back"
	WhyLastOfDeleted Why = "last-of-deleted"
	WhyOutOfReach    Why = "out-of-reach"
	WhyNoServer      Why = "no-server"
	WhyDeleted       Why = "deleted"
	WhyReplaced      Why = "replaced"
	WhySuperseded    Why = "superseded"
	WhyReleased      Why = "released"
	WhyInSnapshot    Why = "in-snapshot"
	WhyNewest        Why = "newest"
	WhyLastFull      Why = "last-full"
	WhyInTransfer    Why = "in-transfer"
)

var whyTexts = map[Why]string{
	WhyInUse:         "it is the volume of the claim",
	WhyStandby:       "it is the standby copy",
	WhyRetained:      "its reclaim policy is Retain",
	WhyNoVolume:      "kelp deletes no directory without a PersistentVolume",
	WhyLeaving:       "it is on its way to the trash",
	WhyUnreadable:    "kelp cannot read its description",
	WhyDiverged:      "it may contain writes that no other copy has",
	WhyAwaited:       "a new claim waits for it",
	WhyLacked:        "its claim was created again without it",
	WhyClaimIsBack:   "the restored cluster may need it",
	WhyLastOfDeleted: "it is the newest copy of a deleted claim",
	WhyOutOfReach:    "no node confirms that the volume has its data",
	WhyNoServer:      "no server has confirmed that it may go",
	WhyDeleted:       "its claim was deleted",
	WhyReplaced:      "other data has replaced it",
	WhySuperseded:    "a later copy has its data",
	WhyReleased:      "its data was let go",
	WhyInSnapshot:    "it stays as long as its snapshot",
	WhyNewest:        "no later intact and consistent backup has its data",
	WhyLastFull:      "the volume has lost most of its data since",
	WhyInTransfer:    "a restore or move may need it",
}

// Text returns the reason as a clause about the copy.
func (w Why) Text() string { return whyTexts[w] }

// Left returns LeftSeconds as a duration.
func (f Fate) Left() time.Duration { return time.Duration(f.LeftSeconds) * time.Second }

// Ends reports whether time alone deletes the copy.
func (f Fate) Ends() bool { return f.Kind == Expired || f.LeftSeconds > 0 }

// IsDispensable reports whether only time keeps the copy.
func (f Fate) IsDispensable() bool { return f.Ends() && (f.Kind == Spare || f.Kind == Expired) }

// IsFormerData reports whether the copy stays because its claim was created again.
func (f Fate) IsFormerData() bool { return f.Why == WhyAwaited || f.Why == WhyLacked }

// Allows reports whether kelp may delete the copy now.
func (f Fate) Allows(diskIsFull bool) bool {
	yields := f.Kind == Spare || f.Kind == LastResort
	return f.Kind == Expired || diskIsFull && yields
}
