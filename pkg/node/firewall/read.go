package firewall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// Read returns the rules of nftables and of both kinds of iptables, as far as the host has their
// programs. With an error, it returns the tables that it could read.
func Read(ctx context.Context) (Rules, error) {
	four, legacyFour := readIPTables(ctx, "iptables", "ip")
	six, legacySix := readIPTables(ctx, "ip6tables", "ip6")
	native, err := readNFTables(ctx, slices.Concat(four, six))
	return slices.Concat(four, six, legacyFour, legacySix, native), errors.Join(err, ctx.Err())
}

// readIPTables prefers the program without a suffix, because users know it.
func readIPTables(ctx context.Context, name, family string) (inNFTables, legacy Rules) {
	read := func(program string) Rules {
		text, _ := output(ctx, program+"-save") // the host or its kernel may lack this kind
		return parseIPTables(program, family, text)
	}
	if version, _ := output(ctx, name, "--version"); strings.Contains(version, "nf_tables") {
		return read(name), read(name + "-legacy")
	}
	return read(name + "-nft"), read(name)
}

// readNFTables leaves out the base chains that iptables has listed, whose conditions nft cannot decode.
func readNFTables(ctx context.Context, listed Rules) (tables Rules, failed error) {
	names, _ := output(ctx, "nft", "list", "tables") // kelp also runs without a working nft
	for line := range strings.Lines(names) {
		family, name, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "table "), " ")
		ofKelp := name == "kube-proxy" || strings.HasPrefix(name, "kelp_")
		if ofKelp || !slices.Contains([]string{"ip", "ip6", "inet"}, family) {
			continue
		}
		t, err := readNFTable(ctx, family, name)
		same := slices.IndexFunc(listed, func(l *table) bool { return l.family == family && l.name == name })
		if err != nil {
			if same < 0 {
				failed = errors.Join(failed, err)
			}
			continue
		}
		if same >= 0 {
			for _, c := range listed[same].chains {
				if c.hook != "" {
					delete(t.chains, c.name)
				}
			}
		}
		tables = append(tables, t)
	}
	return tables, failed
}

func readNFTable(ctx context.Context, family, name string) (*table, error) {
	encoded, jsonErr := output(ctx, "nft", "--json", "list", "table", family, name)
	text, textErr := output(ctx, "nft", "--handle", "--stateless", "--terse", "list", "table", family, name)
	if err := errors.Join(jsonErr, textErr); err != nil {
		return nil, fmt.Errorf("list table %s %s: %w", family, name, err)
	}
	return parseNFTable(family, name, encoded, text)
}

// output returns what a program prints, also if it fails later, and without its warnings.
func output(ctx context.Context, program string, args ...string) (string, error) {
	out, err := child.Command(ctx, program, args...).Output()
	return string(out), err
}

// Reading returns the same rules to all its callers.
type Reading func() (Rules, error)

// ReadOnce returns a Reading that calls Read at its first use, with a time limit.
func ReadOnce(ctx context.Context) Reading {
	return sync.OnceValues(func() (Rules, error) {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		return Read(ctx)
	})
}
