// Command kelp runs Kubernetes in one process.
package main

import (
	"context"
	"os"

	"github.com/kelp-project/kelp/pkg/cli"
	_ "github.com/kelp-project/kelp/pkg/cli/english" // shortens the start
	"github.com/kelp-project/kelp/pkg/process/container"
	"github.com/kelp-project/kelp/pkg/process/earlygc"
)

func main() {
	earlygc.ReleaseLater()
	if container.NeedsInit(os.Getpid(), os.Args) {
		status, err := container.Init(os.Args)
		if err != nil {
			status = cli.Report(os.Stderr, err)
		}
		os.Exit(status)
	}
	if err := cli.Run(context.Background(), os.Args); err != nil {
		os.Exit(cli.Report(os.Stderr, err))
	}
}
