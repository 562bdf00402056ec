package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestCheckReportsErrors(t *testing.T) {
	t.Parallel()
	out, err := run(t, "check", "--data-dir=/proc/self/status/kelp", "-o", "json")
	if err == nil || exitStatus(err) != 1 {
		t.Errorf("a data directory below a file is accepted: %v", err)
	}
	var report preflight.Output
	isError := func(r preflight.Row) bool { return r.Level == "error" }
	if err := json.Unmarshal([]byte(out), &report); err != nil || !slices.ContainsFunc(report.Findings, isError) {
		t.Errorf("%v: %s", err, out)
	}
	if _, err := run(t, "check", "-o", "yaml"); err == nil || !strings.Contains(err.Error(), `"yaml"`) {
		t.Errorf("got %v", err)
	}
}

func TestReportTable(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	err := printReport(&out, preflight.Report{Findings: []preflight.Finding{
		{Level: preflight.Good, Subject: "root", Text: "running as root"},
		{Level: preflight.Error, Subject: "port 6443", Text: "port 6443 is taken", Next: []string{"stop it"}},
	}})
	want := "good   root       running as root\nerror  port 6443  port 6443 is taken\n                  → stop it\n"
	if err != nil || out.String() != want {
		t.Errorf("got\n%s%v, want\n%s", out.String(), err, want)
	}
}

// starting returns the socket of a fake kelp that is ready after some requests.
func starting(t *testing.T, requests int) (socket string) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "kelp.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{ReadHeaderTimeout: time.Second, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests--
		state := supervisor.Starting
		if requests <= 0 {
			state = supervisor.Ready
		}
		snap := supervisor.Snapshot{Components: []supervisor.Status{{Name: "api", State: state}}}
		_ = json.NewEncoder(w).Encode(localapi.Status{Ready: snap.Ready(), Snapshot: snap})
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return socket
}

func TestStatusWaits(t *testing.T) {
	t.Parallel()
	socket := starting(t, 4)
	if st, err := askStatus(t.Context(), socket, false, time.Minute); err != nil || st.Ready {
		t.Errorf("without waiting: %+v, %v", st, err)
	}
	if st, err := askStatus(t.Context(), socket, true, time.Minute); err != nil || !st.Ready {
		t.Errorf("with waiting: %+v, %v", st, err)
	}
	if st, err := askStatus(t.Context(), starting(t, 1000), true, 200*time.Millisecond); err != nil || st.Ready || st.Pending() != "api" {
		t.Errorf("after the timeout: %+v, %v", st, err)
	}
	unused := filepath.Join(t.TempDir(), "kelp.sock")
	for _, wait := range []bool{false, true} {
		if _, err := askStatus(context.Background(), unused, wait, 100*time.Millisecond); !errors.Is(err, localapi.ErrNotRunning) {
			t.Errorf("without kelp, wait %v: %v", wait, err)
		}
	}
}
