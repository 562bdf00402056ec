package descent

// minLoss is the least loss that counts unless a volume is empty afterwards, in bytes.
const minLoss = 1 << 20

// MayDelete reports whether kelp may delete a copy by itself: a person has released it, or another copy supersedes
// it. The other copies must exist now. Age, count and lack of space only choose among the copies that pass.
func MayDelete(c Copy, others ...Copy) bool {
	if c.Released {
		return true
	}
	for _, other := range others {
		if supersedes(other, c) {
			return true
		}
	}
	return false
}

func supersedes(later, c Copy) bool {
	switch {
	case !IsNewer(later, c):
		return false
	case later.Damaged && !c.Damaged, later.NotConsistent && !c.NotConsistent:
		return false
	case c.Kind != Backup:
		return true
	case later.Kind != Backup: // the directory may have been wiped
		return false
	}
	return !later.Shrunk || !later.LostMostOf(c)
}

// LostMostOf reports whether a backup contains less than half the data of an earlier backup.
func (c Copy) LostMostOf(earlier Copy) bool {
	matters := c.Bytes == 0 || earlier.Bytes-c.Bytes >= minLoss
	return matters && c.Bytes < earlier.Bytes-c.Bytes
}
