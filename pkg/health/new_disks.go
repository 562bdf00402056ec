package health

// The codes of the component that watches disks.
const (
	DiskErrors       Code = "disk-errors"
	DiskLow          Code = "disk-low"
	DiskMetadataLow  Code = "disk-metadata-low"
	DiskUnresponsive Code = "disk-unresponsive"
)
