package process

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/k3s-io/kine/pkg/server"
	"github.com/sirupsen/logrus"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/klog/v2"

	"github.com/kelp-project/kelp/pkg/config"
)

// The messages are those of the kubelet, its client of the runtime, and containerd.
func TestCommandsOfProbesAndHooksAreNotLogged(t *testing.T) {
	script := []string{"sh", "-c", "set -e\nlogin -p \"hunter2\" [a]"}
	const url = "http://10.42.0.7:80/h?a=b&key=hunter2"
	refused := fmt.Errorf("Get %q: connection refused", url)
	for _, format := range []config.Log{{Level: "debug"}, {Level: "debug", Format: config.LogJSON}} {
		own, out := capture(t, format)
		setupKlog()
		t.Cleanup(klog.ClearLogger)
		for name, logIt := range map[string]func(){
			"timeout": func() {
				klog.ErrorS(context.DeadlineExceeded, "ExecSync cmd from runtime service failed", "containerID", "1", "cmd", script)
			},
			"one word": func() { klog.ErrorS(nil, "ExecSync cmd from runtime service failed", "cmd", []string{"-phunter2"}) },
			"probe":    func() { klog.InfoS("Exec-Probe runProbe", "execCommand", script, "pod", "db") },
			"result": func() {
				klog.InfoS("Probe failed", "output", fmt.Sprintf("command timed out: %q timed out after 1s", strings.Join(script, " ")))
			},
			"hook": func() {
				klog.ErrorS(fmt.Errorf("command '%s' exited with 1: no", strings.Join(script, " ")), "PreStop hook failed")
			},
			"HTTP hook":    func() { klog.ErrorS(refused, "PreStop hook failed") },
			"path of hook": func() { klog.InfoS("HTTP lifecycle hook for Container in Pod failed", "path", "/h?key=hunter2") },
			"HTTP probe":   func() { klog.InfoS("Probe failed", "output", refused.Error()) },
			"headers":      func() { klog.InfoS("HTTP-Probe", "headers", []struct{ Name, Value string }{{"Key", "hunter2"}}) },
			"response": func() {
				klog.Infof("Probe failed for %s with request headers %v, response body: no", url, map[string][]string{"Key": {"hunter2"}})
			},
			"containerd": func() { logrus.Debugf("ExecSync for %q with command %+v and timeout %d (s)", "1", script, 1) },
			"hook of a backup": func() {
				own.WithError(errors.New(`exec: "dump -p hunter2": executable file not found in $PATH`)).Warn("backup hook failed, continuing")
			},
		} {
			out.Reset()
			logIt()
			line := out.String()
			if line == "" || strings.Contains(line, "hunter2") || format.Format == config.LogJSON && !json.Valid(out.Bytes()) {
				t.Errorf("%s: got %q", name, line)
			}
		}
	}
}

func TestRejectedValuesAreNotLogged(t *testing.T) {
	rejected := errors.New(`.stringData.pw: expected string, got &value.valueUnstructured{Value:map[string]interface {}{"a":"hunter2"}}`)
	for _, format := range []config.Log{{Level: "info"}, {Level: "info", Format: config.LogJSON}} {
		own, out := capture(t, format)
		setupKlog()
		t.Cleanup(klog.ClearLogger)
		klog.ErrorS(rejected, "Unhandled Error")
		own.WithError(rejected).Warn("failed")
		own.Warn(rejected)
		if got := out.String(); strings.Contains(got, "hunter2") || strings.Count(got, "expected string, got (redacted)") != 3 {
			t.Errorf("got %s", got)
		}
	}
}

// fullDisk is a backend of kine that rejects each new key.
type fullDisk struct{ server.Backend }

func (fullDisk) Create(context.Context, string, []byte, int64) (int64, error) {
	return 0, errors.New("database or disk is full")
}

func TestFailedWriteOfKineIsNotLogged(t *testing.T) {
	_, out := capture(t, config.Log{Level: "debug"})
	key := []byte("/registry/configmaps/default/app")
	put := &etcdserverpb.PutRequest{Key: key, Value: []byte("hunter2")}
	_, err := server.New(fullDisk{}, "unix", 0, "3.6.0").Txn(t.Context(), &etcdserverpb.TxnRequest{
		Compare: []*etcdserverpb.Compare{{Key: key, Target: etcdserverpb.Compare_MOD, TargetUnion: &etcdserverpb.Compare_ModRevision{}}},
		Success: []*etcdserverpb.RequestOp{{Request: &etcdserverpb.RequestOp_RequestPut{RequestPut: put}}},
	})
	if err == nil || strings.Contains(out.String(), "hunter2") {
		t.Errorf("the write returns %v, and logs %q", err, out)
	}
}
