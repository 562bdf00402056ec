package health

import "regexp"

// Code is a kind of problem. Scripts and alerts depend on its text, which never changes.
type Code string

// The codes. docs/reference/problems.md describes them.
const (
	ClockDrift          Code = "clock-drift"
	ComponentFailed     Code = "component-failed"
	ComponentNotReady   Code = "component-not-ready"
	ConfigInvalid       Code = "config-invalid"
	Crashed             Code = "crashed"
	DataMismatch        Code = "data-mismatch"
	DatastoreDamaged    Code = "datastore-damaged"
	DatastoreDiskLow    Code = "datastore-disk-low"
	DatastoreGrowsFast  Code = "datastore-grows-fast"
	DatastoreNearQuota  Code = "datastore-near-quota"
	DatastoreReadOnly   Code = "datastore-read-only"
	DiskErrors          Code = "disk-errors"
	DiskFailing         Code = "disk-failing"
	UpdatesBlocked      Code = "updates-blocked"
	DiskFilling         Code = "disk-filling"
	DiskFull            Code = "disk-full"
	DiskLow             Code = "disk-low"
	DiskMetadataLow     Code = "disk-metadata-low"
	DiskReadOnly        Code = "disk-read-only"
	DiskUnresponsive    Code = "disk-unresponsive"
	EditTemporary       Code = "edit-temporary"
	ExternalFailing     Code = "external-service-failing"
	HistoryFailed       Code = "history-failed"
	HostChanged         Code = "host-changed"
	InputIgnored        Code = "input-ignored"
	InputRejected       Code = "input-rejected"
	LimitsLost          Code = "limits-lost"
	MachineCopied       Code = "machine-copied"
	PathBlocked         Code = "path-blocked"
	ProbesUnanswered    Code = "probes-unanswered"
	RuntimeUnusable     Code = "runtime-unusable"
	ServerOutdated      Code = "server-outdated"
	ShimUnresponsive    Code = "shim-unresponsive"
	SnapshotDirectory   Code = "snapshot-directory"
	SnapshotFailed      Code = "snapshot-failed"
	SnapshotIncomplete  Code = "snapshot-incomplete"
	SnapshotLost        Code = "snapshot-lost"
	SnapshotOverdue     Code = "snapshot-overdue"
	SnapshotUnchecked   Code = "snapshot-unchecked"
	SnapshotUpload      Code = "snapshot-upload"
	SpreadFailed        Code = "spread-failed"
	StandbyDiverged     Code = "standby-diverged"
	StandbyImages       Code = "standby-images"
	StandbyLagging      Code = "standby-lagging"
	StandbyMissing      Code = "standby-missing"
	StartFailed         Code = "start-failed"
	StartFallback       Code = "start-fallback"
	StartInputInvalid   Code = "start-input-invalid"
	StaticPodLeftover   Code = "static-pod-leftover"
	VolumeBackupDamaged Code = "volume-backup-damaged"
	VolumeBackupFailed  Code = "volume-backup-failed"
	VolumeCheckFailed   Code = "volume-check-failed"
	VolumeDiskDead      Code = "volume-disk-dead"
	VolumeDiskMissing   Code = "volume-disk-missing"
	VolumeEphemeral     Code = "volume-ephemeral"
	VolumeFailedOver    Code = "volume-failed-over"
	VolumeFillsDisk     Code = "volume-fills-disk"
	VolumeFrozen        Code = "volume-frozen"
	VolumeHidden        Code = "volume-hidden"
	VolumeLeftBehind    Code = "volume-left-behind"
	VolumePurgedEarly   Code = "volume-purged-early"
	VolumeRecreated     Code = "volume-recreated"
	VolumeShrank        Code = "volume-shrank"
	WatchFailing        Code = "watch-failing"
)

// defaults has what a problem does not say itself. The severity is Error unless it is set here.
var defaults = map[Code]Problem{
	ClockDrift:         {Remedy: "synchronize the clocks of all machines, with chrony or systemd-timesyncd", Severity: Warning},
	ConfigInvalid:      {Remedy: "correct it; kelp config show prints the settings in effect"},
	DatastoreDiskLow:   {Remedy: "free some space", Severity: Warning},
	DatastoreGrowsFast: {Remedy: "stop the program that writes these objects; their metadata.managedFields name it", Severity: Warning},
	DatastoreNearQuota: {Remedy: "delete objects that you do not need", Severity: Warning},
	DiskErrors:         {Severity: Warning},
	DiskFailing:        {Remedy: "replace the disk, then restore a snapshot or join the other servers again"},
	UpdatesBlocked:     {Remedy: "correct the cause, or turn updates.install or updates.reboot off; kelp tries again in the next window", Severity: Warning},
	DiskFilling:        {Remedy: "stop the growth, free some space, or enlarge the disk", Severity: Warning},
	DiskFull:           {Remedy: "free some space: no data was lost, and kelp continues by itself"},
	DiskLow:            {Severity: Warning},
	DiskMetadataLow:    {Severity: Warning},
	DiskReadOnly:       {Remedy: "find out why with dmesg, mount it writable, and restart kelp"},
	EditTemporary:      {Severity: Warning},
	ExternalFailing:    {Severity: Warning},
	HistoryFailed:      {Remedy: "fix the cause, or set history.disable; nothing else depends on the history", Severity: Warning},
	HostChanged:        {Remedy: "restart the service of kelp on that machine; pods keep running", Severity: Warning},
	InputIgnored:       {Remedy: "correct or remove it", Severity: Warning},
	InputRejected:      {Remedy: "correct it; kelp tries again by itself"},
	LimitsLost:         {Remedy: "find the program that changes cgroups on that machine, and then replace the pod", Severity: Warning},
	MachineCopied:      {Remedy: "on the other one: kelp doctor"},
	ProbesUnanswered:   {Remedy: "allow ICMP echo or 10250/tcp between the machines, or set failover.disable", Severity: Warning},
	RuntimeUnusable:    {Remedy: "install a working version of it, or remove the setting default-runtime and restart kelp"},
	ServerOutdated:     {Remedy: "it steps back and rejoins by itself; if this finding stays, on that server: systemctl stop kelp"},
	ShimUnresponsive:   {Remedy: "send SIGKILL to that process; its pods then restart"},
	SnapshotDirectory:  {Remedy: "check the space and the permissions of the directory; kelp tries again by itself"},
	SnapshotFailed:     {Remedy: "fix the cause, then run: kelp snapshot save"},
	SnapshotIncomplete: {Remedy: "fix the cause; kelp tries again by itself"},
	SnapshotLost:       {Remedy: "check the disk, or the lifecycle rules of the bucket; then run: kelp snapshot verify"},
	SnapshotOverdue:    {Remedy: "kelp doctor shows why snapshots fail"},
	SnapshotUnchecked:  {Remedy: "check that the keys may list and read the bucket", Severity: Warning},
	SpreadFailed:       {Remedy: "give that node what the pod lacks, such as its image, and then run: kelp kubectl rollout restart deployment NAME", Severity: Warning},
	SnapshotUpload:     {Remedy: "check the settings below s3, and the credentials; kelp tries again by itself"},
	StandbyDiverged:    {Severity: Warning},
	StandbyImages:      {Remedy: "correct the image or its pull secret, or import it with kelp image import; kelp tries again by itself", Severity: Warning},
	StandbyLagging:     {Severity: Warning},
	StandbyMissing:     {Severity: Warning},
	StartFallback:      {Remedy: "correct or undo the change; kelp then restarts by itself"},
	StartInputInvalid:  {Remedy: "correct it before kelp or the machine restarts"},
	StaticPodLeftover:  {Severity: Warning},
	VolumeBackupFailed: {Severity: Warning},
	VolumeEphemeral:    {Severity: Warning},
	VolumeFailedOver:   {Severity: Warning},
	VolumeCheckFailed:  {Severity: Warning},
	VolumePurgedEarly:  {Severity: Warning},
	VolumeRecreated:    {Severity: Warning},
	VolumeShrank:       {Severity: Warning},
}

// Remedy returns what usually helps, or "".
func (c Code) Remedy() string { return defaults[c].Remedy }

// Errors of the kernel, etcd and SQLite lose their types in gRPC and in upstream's loggers.
var (
	fullText     = regexp.MustCompile(`(?i)no space left on device|disk quota exceeded|(disk|database) is full`)
	readOnlyText = regexp.MustCompile(`(?i)read-only file system|readonly database`)
	failingText  = regexp.MustCompile(`(?i)input/output error|disk I/O error`)
	damagedText  = regexp.MustCompile(`(?i)\bwal\b.*(cannot be repaired|unexpected EOF)|crc mismatch|database disk image is malformed|file is not a database`)
)

// DiskFault returns the code for an error message about a fault of a disk, or "".
func DiskFault(text string) Code {
	switch {
	case fullText.MatchString(text):
		return DiskFull
	case readOnlyText.MatchString(text):
		return DiskReadOnly
	case failingText.MatchString(text):
		return DiskFailing
	}
	return ""
}

// DatastoreFault is like DiskFault for a message of etcd or SQLite, and also knows damaged data.
func DatastoreFault(text string) Code {
	code := DiskFault(text)
	if code == "" && damagedText.MatchString(text) {
		return DatastoreDamaged
	}
	return code
}
