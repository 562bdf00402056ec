// Package volumedir tells the directory of a local volume from one that only has its name, replaces
// it, and keeps what was deleted or replaced in a trash.
//
//	storage/pvc-UID_NAMESPACE_CLAIM/   the data
//	storage/pvc-UID.volume             marker: this is the directory that the provisioner created
//	storage/pvc-UID.stamp              the history of that directory: see package descent
//	agent/volumes/pvc-UID_…            record: this node has seen the marker
//	storage/pvc-UID.hold               pods must not mount it: it is being restored or moved
//	storage/pvc-UID.pin                the same, until other volumes are restored, too
//	storage/.staging-pvc-UID.ID/       the directory that replaces it, and afterwards the old one
//	storage/.trash/ID/                 data/ is a former volume, and entry.json describes it
//	storage/.standby/send/ID/          the snapshot of a volume that its standby has, too
//	storage/.standby/receive/ID/       the standby copy of another node's volume
//
// A directory that a StorageClass names has the same layout in its subdirectory kelp-storage. Its records, holds and
// pins are in agent/volumes/dirs.
//
// The marker is on the disk of the data, and the record is not. So a record without a marker means
// that the disk is missing or another one. Volumes of earlier versions and copied ones have neither,
// and get both when a pod mounts them. Only the existence of these files counts.
package volumedir
