// Command lintdriver lists packages for staticcheck, which runs it as its GOPACKAGESDRIVER. staticcheck
// analyzes the source of every package in the list, so the list contains only the types of most
// dependencies. KELP_LINT_STUBS must name a directory for its files, which staticcheck reads later.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"

	"golang.org/x/tools/go/packages"
)

func main() {
	if err := serve(os.Stdin, os.Stdout, os.Getenv("KELP_LINT_STUBS"), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "lintdriver:", err)
		os.Exit(1)
	}
}

// serve answers one request of the driver protocol of go/packages.
func serve(in io.Reader, out io.Writer, stubs string, patterns []string) error {
	if stubs == "" {
		return errors.New("KELP_LINT_STUBS is not set: run make lint")
	}
	var request packages.DriverRequest
	if err := json.NewDecoder(in).Decode(&request); err != nil {
		return fmt.Errorf("read the request: %w", err)
	}
	config := &packages.Config{
		Mode:       request.Mode | packages.NeedModule,
		Env:        append(request.Env, "GOPACKAGESDRIVER=off"),
		BuildFlags: request.BuildFlags,
		Tests:      request.Tests,
		Overlay:    request.Overlay,
	}
	roots, err := packages.Load(config, patterns...)
	if err != nil {
		return fmt.Errorf("list packages: %w", err)
	}
	response := packages.DriverResponse{Compiler: runtime.Compiler, Arch: runtime.GOARCH}
	for _, root := range roots {
		response.Roots = append(response.Roots, root.ID)
	}
	response.Packages, err = trim(roots, stubs)
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(response)
}
