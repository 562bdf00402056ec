package restic

// The minor versions that are known to have the feature device-id-for-hardlinks.
//
// Upstream (restic 0.17 to 0.19): the feature is alpha and will be removed, and restic refuses to start
// with a feature that it does not know. Raise the last version if "restic features" of a newer one lists
// it. TestBackupOfNewSubvolumeSnapshotAddsNothing shows its effect.
const (
	firstWithDeviceFeature = 17
	lastWithDeviceFeature  = 19
)

// features returns the value of RESTIC_FEATURES. By default, restic stores the device number of each
// file. That differs between snapshots of btrfs, so their backups would share no directories.
func (p Program) features() string {
	if p.atLeast(firstWithDeviceFeature) && !p.atLeast(lastWithDeviceFeature+1) {
		return "device-id-for-hardlinks"
	}
	return ""
}
