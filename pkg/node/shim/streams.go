package shim

import (
	"cmp"
	"os"

	task "github.com/containerd/containerd/api/runtime/task/v3"
)

// pipeAllStreams makes the runtime get a pipe for each standard stream of a command. For a stream without a
// path, upstream passes the host's /dev/null itself. For any path, it copies between that file and a pipe.
//
// Upstream (crun 1.21): crun gives the streams to the user of the command, who would then own the host's
// /dev/null. Remove this when kelp requires crun 1.24. TestNewInstallationUsesCrun fails without it.
func pipeAllStreams(r *task.ExecProcessRequest) {
	if r.Terminal {
		return // all streams are a terminal of the container
	}
	r.Stdin = cmp.Or(r.Stdin, os.DevNull)
	r.Stdout = cmp.Or(r.Stdout, os.DevNull)
	r.Stderr = cmp.Or(r.Stderr, os.DevNull)
}
