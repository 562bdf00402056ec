package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// The volume has 2 GB, or a tenth in a quick run.
const (
	volumeFiles     = 20_000
	volumeFileBytes = 100_000
)

// VolumeFigures compares kelp's backups of a volume with restic alone.
type VolumeFigures struct {
	Backup        float64 `json:"firstBackupSeconds,omitzero"`
	ResticBackup  float64 `json:"resticFirstBackupSeconds,omitzero"`
	SecondBackup  float64 `json:"secondBackupSeconds,omitzero"`
	ResticSecond  float64 `json:"resticSecondBackupSeconds,omitzero"`
	Restore       float64 `json:"restoreSeconds,omitzero"`
	ResticRestore float64 `json:"resticRestoreSeconds,omitzero"`
	// Growth is that of kelp's anonymous memory, and GrowthWithMore that with ten times the files.
	Growth         float64 `json:"memoryGrowthMB,omitzero"`
	GrowthWithMore float64 `json:"memoryGrowthWithTenTimesTheFilesMB,omitzero"`
}

var volumeRows = []row{
	{"volume of 2 GB: first backup, s", func(f Figures) float64 { return f.Volume.Backup }, "%.1f", false},
	{"restic alone: first backup, s", func(f Figures) float64 { return f.Volume.ResticBackup }, "%.1f", false},
	{"first backup: ratio to restic alone", func(f Figures) float64 { return f.Volume.Backup / f.Volume.ResticBackup }, "%.2f", false},
	{"volume of 2 GB: backup without changes, s", func(f Figures) float64 { return f.Volume.SecondBackup }, "%.1f", false},
	{"restic alone: backup without changes, s", func(f Figures) float64 { return f.Volume.ResticSecond }, "%.1f", false},
	{"volume of 2 GB: restore, s", func(f Figures) float64 { return f.Volume.Restore }, "%.1f", false},
	{"restic alone: restore, s", func(f Figures) float64 { return f.Volume.ResticRestore }, "%.1f", false},
	{"volume of 2 GB: growth of kelp's memory, MB", func(f Figures) float64 { return f.Volume.Growth }, "%.0f", false},
	{"ten times the files: growth of kelp's memory, MB", func(f Figures) float64 { return f.Volume.GrowthWithMore }, "%.0f", false},
}

const claimWithPod = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: bench, namespace: default}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Gi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: volume, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: ` + webImage + `, imagePullPolicy: Never, volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: bench}}]
`

// alone starts a script that runs restic without kelp, on the same disk.
const alone = "mkdir -p /var/lib/kelp/alone; cd /var/lib/kelp/alone; export RESTIC_REPOSITORY=repository RESTIC_PASSWORD=bench RESTIC_CACHE_DIR=cache; "

// measureVolumes backs up and restores a volume that no pod uses.
func (m *subject) measureVolumes(ctx context.Context, f *Figures) error {
	if f.System != "kelp-sqlite" {
		return nil // the separate processes have no volumes, and the datastore makes no difference
	}
	if _, err := m.host.RunInput(ctx, claimWithPod, hosts.KelpPath, "kubectl", "apply", "-f", "-"); err != nil {
		return err
	}
	dir, err := m.host.Shell(ctx, "kelp kubectl wait --for=condition=Ready --timeout=5m pod/volume >&2; kelp kubectl delete pod volume >&2; echo /var/lib/kelp/storage/*_bench")
	if err != nil {
		return err
	}
	dir = strings.TrimSpace(dir)
	files := volumeFiles
	if m.idle < time.Minute {
		files /= 10
	}
	fill := func(name string, count, size int) string {
		return fmt.Sprintf("for d in $(seq %d); do mkdir %s/%s$d; head -c %d /dev/urandom | split -b %d - %[2]s/%[3]s$d/; done; sync", count/100, dir, name, 100*size, size)
	}
	v := &f.Volume
	for _, step := range []struct {
		script          string
		seconds, growth *float64
	}{
		{script: fill("large", files, volumeFileBytes)},
		{script: alone + "restic -q init; restic -q backup " + dir, seconds: &v.ResticBackup},
		{script: alone + "restic -q backup " + dir, seconds: &v.ResticSecond},
		// kelp writes the files to the disk before it swaps the directories.
		{script: alone + "restic -q restore latest --target restored; sync -f restored", seconds: &v.ResticRestore},
		{script: "rm -r /var/lib/kelp/alone; sync"},
		{"kelp volume backup bench", &v.Backup, &v.Growth},
		{"kelp volume backup bench", &v.SecondBackup, &v.Growth},
		{"kelp volume restore bench --to copy", &v.Restore, &v.Growth},
		{script: "kelp kubectl delete pvc copy; " + fill("small", 9*files, 100)},
		{script: "kelp volume backup bench; kelp volume restore bench", growth: &v.GrowthWithMore},
		{script: "kelp kubectl delete pvc bench"},
	} {
		seconds, growth, err := m.observe(ctx, step.script)
		if err != nil {
			return err
		}
		if step.seconds != nil {
			*step.seconds = seconds
		}
		if step.growth != nil {
			*step.growth = max(*step.growth, growth)
		}
	}
	return nil
}

// sampling runs the script $1, and meanwhile prints the anonymous memory of kelp in KiB.
const sampling = `status=/proc/$(systemctl show --property=MainPID --value kelp)/status
sample() { while read -r key value _; do [ "$key" != RssAnon: ] || echo "$value"; done <"$status"; }
sample
while :; do sleep 0.2 >/dev/null 2>&1; sample; done &
trap "kill $!" EXIT
sh -euc "$1" >&2`

// observe runs a script, and returns its duration and by how many megabytes kelp grew meanwhile.
func (m *subject) observe(ctx context.Context, script string) (seconds, growth float64, err error) {
	began := time.Now()
	out, err := m.host.Run(ctx, "sh", "-euc", sampling, "sh", script)
	if err != nil {
		return 0, 0, err
	}
	seconds = time.Since(began).Seconds()
	var samples []float64
	for _, field := range strings.Fields(out) {
		value, err := strconv.ParseFloat(field, 64)
		if err != nil {
			return 0, 0, fmt.Errorf("parse memory of kelp: %w", err)
		}
		samples = append(samples, value/1024)
		growth = max(growth, value/1024-samples[0])
	}
	return seconds, growth, nil
}
