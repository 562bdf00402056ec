// Package volumelist lists volumes with their backups, standby copies and other copies, for kelp volume list, the
// status and the doctor. It changes nothing.
package volumelist
