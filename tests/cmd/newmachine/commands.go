package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/kelp-project/kelp/tests/internal/pages"
)

// firstCommands returns the commands with which the README of a clone begins, then make dist, and then
// a check of its files.
func firstCommands(clone string) ([]string, error) {
	blocks, err := pages.Read(filepath.Join(clone, "README.md"))
	if err != nil {
		return nil, err
	}
	block, err := pages.Find(blocks, "run")
	if err != nil {
		return nil, fmt.Errorf("read README.md: %w", err)
	}
	commands := strings.Split(strings.TrimSpace(block.Text), "\n")
	return append(commands, "make dist", "cd dist && zstd -dq kelp-*.zst && sha256sum --quiet --check *.sha256"), nil
}

// follow runs commands in login shells of root, also after one has failed, and lists their results.
func (m *machine) follow(ctx context.Context, commands []string) error {
	system, err := m.host.Run(ctx, "bash", "-lc", `echo "commit $(git rev-parse --short HEAD) on Debian $(</etc/debian_version)"`)
	if err != nil {
		return err
	}
	var results strings.Builder
	failed := 0
	for _, command := range commands {
		fmt.Printf("=== %s\n", command)
		began := time.Now()
		shell := m.host.Command(ctx, "bash", "-lc", command)
		shell.Stdout = os.Stdout
		shell.Stderr = os.Stderr
		status := "ok"
		if err := shell.Run(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			status = "FAILED"
			failed++
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		fmt.Fprintf(&results, "%-7s %7s  %s\n", status, time.Since(began).Round(time.Second), command)
	}
	fmt.Printf("\n%s:\n%s", strings.TrimSpace(system), &results)
	if failed > 0 {
		return fmt.Errorf("%d of %d commands failed", failed, len(commands))
	}
	return nil
}
