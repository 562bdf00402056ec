package proxy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"k8s.io/kubernetes/pkg/proxy/iptables"
	"k8s.io/kubernetes/pkg/proxy/nftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// RemoveRules removes the rules that kelp's kube-proxy has left on this host. Another kube-proxy,
// which the operator runs instead, has rules with the same names and would not restore them soon.
func RemoveRules(ctx context.Context, paths config.Paths) error {
	return afterRun(paths, func() error { return removeRules(ctx) })
}

// afterRun calls remove if kube-proxy has run since the host booted, until it succeeds once.
func afterRun(paths config.Paths, remove func() error) error {
	// kube-proxy writes this file before any rules. A reboot removes both.
	file := kubeconfigPath(paths)
	if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := remove(); err != nil {
		return err
	}
	if err := os.Remove(file); err != nil {
		return fmt.Errorf("remove kubeconfig of kube-proxy: %w", err)
	}
	return nil
}

func removeRules(ctx context.Context) error {
	failed := nftables.CleanupLeftovers(ctx)
	// Upstream's cleanup creates tables if there are none.
	if hasIPTablesRules(ctx) {
		failed = iptables.CleanupLeftovers(ctx) || failed
	}
	if failed {
		return errors.New("remove rules of kube-proxy: see its messages in the log")
	}
	return nil
}

// hasIPTablesRules reports whether kube-proxy has used iptables. Without the program it has not.
func hasIPTablesRules(ctx context.Context) bool {
	for _, program := range []string{"iptables-save", "ip6tables-save"} {
		rules, err := child.Output(ctx, program)
		if err == nil && strings.Contains(rules, ":KUBE-SERVICES ") {
			return true
		}
	}
	return false
}
