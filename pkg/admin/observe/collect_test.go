package observe

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// A machine with a dead disk still gets a report. Opening a named pipe without a writer does not
// return either.
func TestDiskThatDoesNotRespondIsReported(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	pipe := pki.KubeconfigOf(cfg.Paths(), pki.Kubelet)
	if err := os.MkdirAll(filepath.Dir(pipe), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	read := func() {
		if _, err := os.ReadFile(pipe); err != nil {
			t.Error(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	released := make(chan struct{})
	e := Collect(ctx, Evidence{Scope: ForDoctor, Config: cfg}, Options{Host: func() []issue.Issue {
		defer close(released)
		read()
		return nil
	}})
	if len(e.Host) != 1 || e.Host[0].Cause != unfinishedChecks(e.Load).Cause { // it depends on the load of this machine
		t.Errorf("the checks of the machine found %+v", e.Host)
	}
	if e.API.Err != errDisk.Error() && !strings.Contains(e.API.Err, "did not finish") {
		t.Errorf("the error of the API is %q, want one of a late check", e.API.Err)
	}
	// A writer ends only the reads that have already started.
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		writer, err := os.OpenFile(pipe, os.O_WRONLY|unix.O_NONBLOCK, 0) // fails without a reader
		if err == nil {
			_ = writer.Close()
		}
		select {
		case <-released:
			return nil
		default:
			return errors.Join(errors.New("the read has not ended"), err)
		}
	}); err != nil {
		t.Fatal(err)
	}
}

func TestLateCheckBlamesDiskOnlyWithEvidence(t *testing.T) {
	t.Parallel()
	starved := Load{Pressure: &Pressure{CPU: 99}}
	if f := unfinishedChecks(starved); f.Level != issue.Unknown {
		t.Errorf("the doctor of a starved machine says %+v", f)
	}
	if f := unfinishedChecks(Load{}); f.Cause != errDisk.Error() {
		t.Errorf("the doctor of an idle machine says %+v", f)
	}
}

func TestLateSurveyKeepsItsProblemsAndSaysSo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		turns := make(chan struct{}, 1)
		defer close(turns)
		survey := WithTimeLimit(func() []health.Problem {
			<-turns
			return []health.Problem{{Code: issue.CertificateExpiring}}
		})
		turns <- struct{}{}
		if got := survey(); len(got) != 1 {
			t.Errorf("in time: got %v", got)
		}
		if got := survey(); len(got) != 2 || got[1].Code != issue.CheckFailed {
			t.Errorf("late: got %v", got)
		}
	})
}
