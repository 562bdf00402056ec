//go:build vm

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// A year passes on a running server in 13 steps of 28 days, and then its clock is set back by a year.
// Nobody logs in. Certificates are renewed, and the retention keeps what the manual promises.
func TestCalendar(t *testing.T) {
	needMachine(t)
	c := setUpCalendar(t)
	process := c.run(calendarProcess)

	for range 3 {
		c.step(28, backupWorks)
	}
	for range calendarRetain { // enough to displace each complete snapshot
		c.step(28, backupFails)
	}
	c.checkVolumeBackups()
	for range 10 - calendarRetain {
		c.step(28, backupWorks)
	}
	c.step(2, backupWorks) // the certificates of the first start have expired
	c.checkTokenOfPod()
	c.checkHistory()
	c.check(calendarProcess, process)

	c.moveDate(-365)
	c.checkRenewals()
	c.checkTokenOfPod()
	c.checkHistory()
	for range 2 {
		c.step(1, backupWorks)
	}
	c.checkVolumeBackups()
	c.checkRestores()
	c.awaitField("pod/writer", restartCount, "0")
}

// calendarProcess prints the ID of kelp's process, and the address of its stack, which a restart in place changes.
const calendarProcess = `cut -d' ' -f1,28 /proc/$(systemctl show --value -p MainPID kelp)/stat`

// calendarLimit limits the wait for one effect. client-go reads certificates every five minutes.
const calendarLimit = 8 * time.Minute

// calendar is a server whose date moves.
type calendar struct {
	*machine
	date      time.Time // noon of the machine's day
	day       int       // since the set-up
	endpoints []calendarEndpoint
	kept      []calendarBackup // the complete ones that must exist, in the order in which they were made
}

// step changes the data of the volume, lets days pass, and checks what kelp has done by itself.
func (c *calendar) step(days int, outcome backupOutcome) {
	checksum := c.write(outcome)
	c.moveDate(days)
	c.checkCertificatesAreValid()
	c.checkSnapshot(checksum, outcome)
	c.checkRenewals()
	c.checkLogsAndExec()
	c.passed(fmt.Sprintf("day %d is over", c.day))
}

func (c *calendar) moveDate(days int) {
	c.day += days
	c.date = c.date.AddDate(0, 0, days)
	c.run(fmt.Sprint("date -s @", c.date.Unix()))
}

// now reads the clock of the machine.
func (c *calendar) now() time.Time {
	seconds, err := strconv.ParseInt(c.run("date +%s"), 10, 64)
	if err != nil {
		c.t.Fatal(err)
	}
	return time.Unix(seconds, 0).UTC()
}

// expect is like await, but the test goes on after a failure. It then waits less, because one fault
// usually fails the later steps, too.
func (c *calendar) expect(what string, try func(context.Context) error) {
	c.t.Helper()
	limit := calendarLimit
	if c.t.Failed() {
		limit = calendarLimit / 4
	}
	began := time.Now()
	for ; ; <-time.After(5 * time.Second) {
		ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Minute)
		err := try(ctx)
		cancel()
		if err == nil {
			return
		}
		if time.Since(began) > limit && c.now().Sub(c.date) > limit { // on a busy host, the machine's clock is slower
			c.t.Errorf("day %d: %s: %v", c.day, what, err)
			return
		}
	}
}

// inWriter runs a script in the pod with the volume.
func (c *calendar) inWriter(script string) (out string) {
	c.t.Helper()
	c.expect("exec", func(ctx context.Context) (err error) {
		out, err = c.tryKubectl(ctx, "", "exec", "writer", "--", "sh", "-euc", script)
		return err
	})
	return out
}

func (c *calendar) checkLogsAndExec() {
	line := fmt.Sprint("day ", c.day)
	c.inWriter("echo " + line + " >/proc/1/fd/1")
	c.expect("logs", func(ctx context.Context) error {
		out, err := c.tryKubectl(ctx, "", "logs", "--tail=1", "writer")
		if err == nil && out != line {
			return fmt.Errorf("the last line is %q", out)
		}
		return err
	})
}

func (c *calendar) checkTokenOfPod() {
	c.expect("the API accepts the token of a pod", func(ctx context.Context) error {
		token := c.inWriter("cat /var/run/secrets/kubernetes.io/serviceaccount/token")
		_, err := c.Shell(ctx, "curl -sSfk --oauth2-bearer '"+token+"' https://127.0.0.1:6443/api")
		return err
	})
}

// checkHistory waits for a record of the node from this day.
func (c *calendar) checkHistory() {
	c.expect("the history records", func(ctx context.Context) error {
		out, err := c.Shell(ctx, "kelp history -o json --points=2 --since="+c.date.Add(-time.Minute).Format(time.RFC3339))
		if err != nil {
			return err
		}
		var v period.View
		if err := json.Unmarshal([]byte(out), &v); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		hasSeries := func(d period.Disk) bool { return len(d.Used) > 0 }
		if v.Now == nil || len(v.Nodes) == 0 || !slices.ContainsFunc(v.Nodes[0].Disks, hasSeries) {
			return fmt.Errorf("it has %s", out)
		}
		return nil
	})
	c.passed("checked the history")
}
