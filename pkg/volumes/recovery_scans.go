package volumes

// ScannedDocument has the Scans.
const ScannedDocument = "volumes/scanned"

// Scans has the ID of the epoch in which each location was last scanned, by its ScanKey.
type Scans struct {
	Epochs map[string]string `json:"epochs"`
}

// ScanKey returns the name of a location in Scans.
func ScanKey(at Location) string {
	if at.InBucket() {
		return at.Path
	}
	return at.Server + ":" + at.Path
}
