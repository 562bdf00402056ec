package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
)

const (
	resticDir  = "/var/lib/kubelet/restic"
	asRestic   = "export RESTIC_PASSWORD=bench RESTIC_REPOSITORY=" + resticDir + "/repository RESTIC_CACHE_DIR=" + resticDir + "/cache; cd " + resticDir + "\n"
	filledPath = "/var/lib/kelp/storage/*_files_files"
)

// fillVolume writes 20,000 files of 50 kB, half of which can be compressed.
const fillVolume = `cd ` + filledPath + `
for i in $(seq 10); do
	mkdir $i
	head -c 50000000 /dev/urandom | split -a3 -b 50000 - $i/random-
	head -c 25000000 /dev/urandom | basenc --base16 -w0 | split -a3 -b 50000 - $i/text-
done
find . -type f | sort | xargs cat | cksum >/root/sum; sync`

const (
	stopFilesPod = "kelp kubectl -n files scale deployment files --replicas=0; kelp kubectl -n files wait --for=delete pod --all; sync"
	checkFiles   = "find . -type f | sort | xargs cat | cksum | cmp - /root/sum"
)

// targetBackup compares kelp with its own restic on each new server. They take turns to go first.
func (b *bench) targetBackup(ctx context.Context, report *Report) error {
	restic, err := exec.CommandContext(ctx, "scripts/restic", runtime.GOARCH).Output()
	if err != nil {
		return fmt.Errorf("find restic: %w", err)
	}
	report.Targets.Backup = nil
	for round := range rounds {
		both, err := b.readNewServer(ctx, func(m *subject, ctx context.Context) ([]reading, error) {
			if err := m.host.CopyIn(ctx, strings.TrimSpace(string(restic)), resticDir); err != nil {
				return nil, err
			}
			return m.readBackup(ctx, round%2)
		})
		if err != nil {
			return err
		}
		report.Targets.Backup = withRound(report.Targets.Backup, "restic alone", both[:2], both[2:])
		fmt.Fprintln(os.Stderr, targetsTable(report.Targets.Backup))
	}
	return report.publishTargets()
}

// readBackup returns the backup and the restore of kelp, and then those of restic. First is 1 if restic goes first.
func (m *subject) readBackup(ctx context.Context, first int) ([]reading, error) {
	if err := m.start(ctx, 0); err != nil {
		return nil, err
	}
	if _, err := m.applySite(ctx, "files"); err != nil {
		return nil, err
	}
	list := make([]reading, 4)
	for i, step := range []struct {
		row, before string
		scripts     [2]string
	}{
		{"backup of 1 GB in 20,000 files, s", fillVolume, [2]string{"kelp volume backup files/files", asRestic + "./run init; cd " + filledPath + "; " + resticDir + "/run backup ."}},
		{"its restore, s", stopFilesPod, [2]string{"kelp volume restore files/files --yes", asRestic + "./run restore latest --verify --target=out; sync"}},
	} {
		if _, err := m.host.Shell(ctx, step.before); err != nil {
			return nil, err
		}
		for _, side := range []int{first, 1 - first} {
			seconds, err := m.timed(ctx, step.scripts[side])
			if err != nil {
				return nil, err
			}
			list[2*side+i] = reading{step.row, seconds}
		}
	}
	_, err := m.host.Shell(ctx, "cd "+filledPath+"; "+checkFiles+"; cd "+resticDir+"/out; "+checkFiles)
	return list, err
}
