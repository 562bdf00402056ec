package volumedir

// ExpiryPath is where a node asks a server whether an entry of its trash may be deleted. It posts the
// Entry, and gets an Expiry.
const ExpiryPath = "/v1-kelp/volume-expiry"

// Expiry is the response at ExpiryPath.
type Expiry struct {
	Allowed bool `json:"allowed"`
}

// MayBeLastCopy reports whether the entry is in the trash only because another machine had its data. That
// machine can have died since, so kelp deletes such an entry only after a new look at it.
func (e Entry) MayBeLastCopy() bool { return e.Reason == StandbyEnded || e.Reason == VolumeMoved }
