package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
)

// busyDatabase is PostgreSQL on a single server.
type busyDatabase struct {
	pgtest.Postgres
	host   *hosts.Host
	writer pgtest.Writer
}

// fillBusyDatabase ends with transactions at full speed. They fill the buffers with changed pages, so that the
// database writes to its files from the first backup on, as one does that has run for a while.
const fillBusyDatabase = `pgbench --initialize --quiet --init-steps=dtGvp --scale=%d
psql -c checkpoint
PGOPTIONS='-c synchronous_commit=off' pgbench --no-vacuum --client=4 --transactions=5000`

// saveMeasured prints the CPU seconds of kelp, of the command and of their children before and after a snapshot,
// and the bytes of all backups. The command fails if the backup is not consistent, which is a result, too.
const saveMeasured = `pid=$(systemctl show --value -p MainPID kelp)
used() { awk '{sum += $14 + $15 + $16 + $17} END {print sum / 100}' /proc/$pid/stat /proc/$$/stat; }
used
kelp snapshot save --name=%s >&2 || true
used
du -sb /var/lib/kelp/server/snapshots/volumes | cut -f1`

// measureBackups measures three backups of a new database at a scale of pgbench. With an error, it returns the
// figures so far.
func (m *subject) measureBackups(ctx context.Context, scale int) (list []BackupFigures, err error) {
	d := &busyDatabase{Postgres: pgtest.Postgres{Name: "bank", Claim: "bank"}, host: m.host}
	address, err := d.deploy(ctx, scale)
	if err != nil {
		return nil, err
	}
	defer d.writer.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := d.writer.Add(ctx, pgtest.Client{From: d.host, Address: address, Connections: 1, Interval: 20 * time.Millisecond}); err != nil {
		return nil, err
	}
	both, running := errgroup.WithContext(ctx)
	both.Go(func() error {
		_, err := d.Exec(running, d.host, "pgbench", "--no-vacuum", "--client=4", fmt.Sprint("--rate=", backupLoad), "--time=86400")
		if running.Err() != nil {
			return nil
		}
		return errors.Join(errors.New("pgbench has ended"), err)
	})
	both.Go(func() (err error) {
		list, err = d.backUpThrice(running, m.idle/3)
		if err == nil {
			stop()
		}
		return err
	})
	err = both.Wait()
	return list, err
}

// deploy starts kelp and the database, fills that, and returns its address.
func (d *busyDatabase) deploy(ctx context.Context, scale int) (address string, err error) {
	if _, err := d.host.StartKelp(ctx); err != nil {
		return "", err
	}
	if err := importPostgres(ctx, d.host); err != nil {
		return "", err
	}
	if _, err := d.host.RunInput(ctx, pgtest.Claim(d.Claim, "")+d.Manifest(), hosts.KelpPath, "kubectl", "apply", "-f", "-"); err != nil {
		return "", err
	}
	err = hosts.Until(ctx, stepLimit, func(ctx context.Context) (err error) {
		address, err = d.Prepare(ctx, d.host)
		return err
	})
	if err != nil {
		return "", err
	}
	if _, err := d.Exec(ctx, d.host, "sh", "-ec", fmt.Sprintf(fillBusyDatabase, scale)); err != nil {
		return "", err
	}
	_, err = d.host.Shell(ctx, flushDisk)
	return address, err
}

func (d *busyDatabase) backUpThrice(ctx context.Context, between time.Duration) (list []BackupFigures, err error) {
	for _, name := range []string{firstBackup, secondBackup, patientBackup} {
		if name == patientBackup {
			if _, err := d.host.Kubectl(ctx, "annotate", "pod", d.Name+"-0", "backup.kelp.io/freeze=true"); err != nil {
				return list, err
			}
		}
		if err := pause(ctx, between); err != nil {
			return list, err
		}
		f, err := d.backUp(ctx, name)
		if err != nil {
			return list, fmt.Errorf("measure the %s backup: %w", name, err)
		}
		fmt.Fprintf(os.Stderr, "%+v\n", f)
		list = append(list, f)
	}
	return list, nil
}

func (d *busyDatabase) backUp(ctx context.Context, name string) (BackupFigures, error) {
	f := BackupFigures{Name: name}
	if err := d.awaitRow(ctx); err != nil {
		return f, err
	}
	began := time.Now()
	r, err := d.host.Exec(ctx, "", "sh", "-euc", fmt.Sprintf(saveMeasured, name))
	if err != nil {
		return f, err
	}
	f.Duration = time.Since(began).Seconds()
	if err := d.awaitRow(ctx); err != nil {
		return f, err
	}
	f.Pause = longestGap(d.writer.Rows().Since(began)).Seconds()
	if err := d.readResult(ctx, &f); err != nil {
		return f, fmt.Errorf("%w; the command printed:\n%s", err, r.Stderr)
	}
	var before, after float64
	if _, err := fmt.Sscan(r.Stdout, &before, &after, &f.Stored); err != nil {
		return f, fmt.Errorf("parse %q: %w", r.Stdout, err)
	}
	f.CPU = after - before
	return f, nil
}

// awaitRow waits until the database has written another row.
func (d *busyDatabase) awaitRow(ctx context.Context) error {
	began := time.Now()
	return hosts.Until(ctx, stepLimit, func(context.Context) error {
		if len(d.writer.Rows().Since(began)) == 0 {
			return errors.New("the database acknowledges no row")
		}
		return nil
	})
}

// readResult adds what kelp has recorded about a backup.
func (d *busyDatabase) readResult(ctx context.Context, f *BackupFigures) error {
	out, err := d.host.Run(ctx, hosts.KelpPath, "volume", "list", "-o", "json", d.Claim)
	if err != nil {
		return err
	}
	var backups []struct {
		Snapshot, NotConsistent string
		Bytes                   int64
	}
	if err := json.Unmarshal([]byte(out), &backups); err != nil {
		return fmt.Errorf("parse the list of backups: %w", err)
	}
	for _, b := range backups {
		if strings.HasPrefix(b.Snapshot, f.Name+"-") {
			f.Files = b.Bytes
			f.Consistent = b.NotConsistent == ""
			return nil
		}
	}
	return errors.New("the snapshot lacks the volume")
}

func longestGap(rows pgtest.Rows) (longest time.Duration) {
	for i := 1; i < len(rows); i++ {
		longest = max(longest, rows[i].Written.Sub(rows[i-1].Written))
	}
	return longest
}
