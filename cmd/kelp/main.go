// Command kelp runs Kubernetes in one process.
package main

import (
	"context"
	"os"

	"github.com/kelp-project/kelp/pkg/cli"
	_ "github.com/kelp-project/kelp/pkg/cli/translations"
	_ "github.com/kelp-project/kelp/pkg/process/earlygc"
)

func main() {
	if err := cli.Run(context.Background(), os.Args); err != nil {
		os.Exit(cli.Report(os.Stderr, err))
	}
}
