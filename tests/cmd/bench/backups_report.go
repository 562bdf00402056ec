package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/results"
)

const (
	// backupLoad is the rate of pgbench during the backups, in transactions a second.
	backupLoad = 100
	// bytesPerScale is the size of the tables and indexes of pgbench at scale 1.
	bytesPerScale = 15.7e6
)

// The names of the measured snapshots. The patient one may freeze as long as the daily second attempt does.
const (
	firstBackup   = "first"
	secondBackup  = "second"
	patientBackup = "patient"
)

// DatabaseBackups are the backups of one busy database.
type DatabaseBackups struct {
	Gigabytes  float64         `json:"gigabytes"`
	FileSystem string          `json:"fileSystem"`
	Backups    []BackupFigures `json:"backups"`
}

// BackupFigures are the cost of one backup.
type BackupFigures struct {
	Name       string  `json:"name"`
	Consistent bool    `json:"consistent"`
	Pause      float64 `json:"pauseSeconds"`
	CPU        float64 `json:"cpuSeconds"`
	Duration   float64 `json:"durationSeconds"`
	// Files is the size of the volume, and Stored that of this backup and all earlier ones.
	Files  int64 `json:"fileBytes"`
	Stored int64 `json:"storedBytes"`
}

// backups measures and prints what the default backups cost a busy PostgreSQL.
func (b *bench) backups(ctx context.Context, report *Report) (err error) {
	sizes := []float64{0.5, 5}
	if report.Quick {
		sizes = []float64{0.05}
	}
	report.Backups = nil
	for i, gigabytes := range sizes {
		database := DatabaseBackups{Gigabytes: gigabytes}
		// A scheduled snapshot would disturb the measurement.
		err = b.on(ctx, hosts.Spec{Name: fmt.Sprint("backups-", i)}, "snapshots: {disable: true}\n", func(m *subject) error {
			kind, err := m.host.Shell(ctx, "df --output=fstype /var/lib/kelp | tail -n 1")
			if err != nil {
				return err
			}
			database.FileSystem = strings.TrimSpace(kind)
			database.Backups, err = m.measureBackups(ctx, int(gigabytes*1e9/bytesPerScale))
			return err
		})
		report.Backups = append(report.Backups, database)
		if err != nil {
			break
		}
	}
	table := backupsTable(report.Backups)
	fmt.Println(table)
	if err != nil || report.Quick {
		return err
	}
	return results.WriteSection(benchmarksPage, "make bench ONLY=backups", table+"\n"+report.header())
}

func backupsTable(databases []DatabaseBackups) string {
	var text strings.Builder
	text.WriteString("| database | backup | files | consistent | longest pause | CPU time | duration | added space |\n|---|---|---|---|---|---|---|---|\n")
	for _, d := range databases {
		var earlier int64
		for _, f := range d.Backups {
			name, consistent := f.Name, "no"
			if name == patientBackup {
				name = "with a freeze of up to 30 s"
			}
			if f.Consistent {
				consistent = "yes"
			}
			fmt.Fprintf(&text, "| %g GB on %s | %s | %.1f GB | %s | %.1f s | %.0f s | %.0f s | %.0f MB |\n",
				d.Gigabytes, d.FileSystem, name, float64(f.Files)/1e9, consistent, f.Pause, f.CPU, f.Duration, float64(f.Stored-earlier)/1e6)
			earlier = f.Stored
		}
	}
	return text.String()
}
