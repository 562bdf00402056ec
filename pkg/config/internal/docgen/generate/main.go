// Command generate writes pkg/config/zz_help.go and docs/reference/settings.md. Run it with go generate
// ./pkg/config.
package main

import (
	"fmt"
	"os"

	"github.com/kelp-project/kelp/pkg/config/internal/docgen"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func run() error {
	help, err := docgen.Help("config.go", "config_backups.go", "config_gateway.go", "config_updates.go")
	if err != nil {
		return err
	}
	source, err := docgen.HelpFile(help)
	if err != nil {
		return err
	}
	if err := os.WriteFile("zz_help.go", source, 0o644); err != nil {
		return fmt.Errorf("write help texts: %w", err)
	}
	const page = "../../docs/reference/settings.md"
	reference, err := docgen.Reference(page, help)
	if err != nil {
		return err
	}
	if err := os.WriteFile(page, reference, 0o644); err != nil {
		return fmt.Errorf("write reference: %w", err)
	}
	return nil
}
