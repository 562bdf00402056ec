package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
)

// machineWithLast returns a data directory on which kelp was ready with a configuration.
func machineWithLast(t *testing.T, text string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	path := cfg.Paths().LastConfig
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestInvalidConfigurationFallsBackToTheLastValidOne(t *testing.T) {
	t.Parallel()
	cfg := machineWithLast(t, "node: {name: valid, ips: [192.0.2.7]}\n")
	source := withLast(reload.Source{File: "config.yaml"}, cfg)
	if source.Last == nil || source.Last.Node.Name != "valid" || source.Last.DataDir != cfg.DataDir {
		t.Fatalf("the last valid configuration is %v", source.Last)
	}
	rejected, broken := &reload.InvalidError{Err: errors.New("config.yaml:3: typo")}, errors.New("disk failed")
	for name, c := range map[string]struct {
		first, second error
		onTrial       bool
		want          error
		runs          int
	}{
		"valid":                             {nil, nil, false, nil, 1},
		"invalid":                           {rejected, nil, false, nil, 2},
		"invalid, and then another failure": {rejected, broken, false, broken, 2},
		"the machine is the cause":          {rejected, &reload.InvalidError{Err: broken}, false, rejected, 2},
		"another failure":                   {broken, nil, false, broken, 1},
		"a new version on trial":            {rejected, nil, true, rejected, 1},
	} {
		runs := 0
		err := runValid(context.Background(), cfg, source, c.onTrial, func(got config.Config, s reload.Source) error {
			if runs++; runs == 1 {
				return c.first
			}
			if got.Node.Name != "valid" || s.Invalid != "config.yaml:3: typo" {
				t.Errorf("%s: the second start has %s, %q", name, got.Node.Name, s.Invalid)
			}
			return c.second
		})
		if !errors.Is(err, c.want) || runs != c.runs {
			t.Errorf("%s: %v after %d starts, want %v after %d", name, err, runs, c.want, c.runs)
		}
	}
}

// A damaged database, for example, has nothing to do with the configuration.
func TestUnchangedConfigurationIsTriedOnce(t *testing.T) {
	t.Parallel()
	source := withLast(reload.Source{}, machineWithLast(t, "node: {name: valid}\n"))
	source.Origins = source.LastOrigins
	rejected := &reload.InvalidError{Err: errors.New("the database is truncated")}
	runs := 0
	err := runValid(t.Context(), *source.Last, source, false, func(config.Config, reload.Source) error {
		runs++
		return rejected
	})
	if !errors.Is(err, rejected) || runs != 1 {
		t.Errorf("%v after %d starts, want one", err, runs)
	}
}

func TestFirstStartRejectsAnInvalidConfiguration(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	reason := errors.New("typo")
	if _, _, err := fallBack(reload.Source{}, reason); !errors.Is(err, reason) {
		t.Errorf("got %v", err)
	}
}

// A service with an invalid flag still finds its data directory.
func TestPathFlags(t *testing.T) {
	t.Parallel()
	set := pathFlags(strings.Fields("kelp server --node-lable=a=b --data-dir /srv/kelp -c /srv/kelp.yaml --data-dirs=x"))
	if dir, file := set.Lookup("data-dir").Value.String(), set.Lookup("config").Value.String(); dir != "/srv/kelp" || file != "/srv/kelp.yaml" {
		t.Errorf("got %s, %s", dir, file)
	}
}

func TestFlagsOfK3sAreAccepted(t *testing.T) {
	t.Parallel()
	out, err := run(t, "config", "--cluster-init", "--disable=traefik,servicelb", "--disable-cloud-controller", "--resolv-conf=/etc/dns", "--node-ip=192.0.2.7", "-c", file(t, ""))
	if err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[string]string{"components.disable": "gateway,servicelb", "args.kubelet": "resolv-conf=/etc/dns"} {
		if got := row(t, out, setting)[1]; got != want {
			t.Errorf("%s: %s, want %s", setting, got, want)
		}
	}
}
