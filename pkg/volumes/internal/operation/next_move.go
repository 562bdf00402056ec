package operation

// NextMove is a move that was planned with a recovery, and begins when that has succeeded.
type NextMove struct {
	Claim  string `json:"claim"`
	Source string `json:"source"`
	Target string `json:"target"`
	// Needed is set if a pod cannot run without the move, because its other claims are on the target.
	Needed bool `json:"needed,omitempty"`
}
