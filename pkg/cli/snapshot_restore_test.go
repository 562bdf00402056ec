package cli

import (
	"os"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/restore"
)

func TestRestoreSaysWhatItReplaces(t *testing.T) {
	t.Parallel()
	if text := replacedBy(restore.Options{}, false); text != "" {
		t.Errorf("a new machine gets the question %q", text)
	}
	for _, rollBack := range []bool{false, true} {
		text := replacedBy(restore.Options{RollBackVolumes: rollBack}, true)
		if !strings.Contains(text, "datastore") || strings.Contains(text, "volumes") != rollBack {
			t.Errorf("with roll back %v: %q", rollBack, text)
		}
	}
}

func TestRestoreAcceptsRelativeTokenFile(t *testing.T) {
	t.Parallel()
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for flag, want := range map[string]string{"--token-file=token": dir + "/token", "--token-file=/root/token": "/root/token", "--yes": ""} {
		var got string
		command := restoreCommand()
		command.HideHelp = true // the library shares its help flag between applications
		command.Action = func(c *cli.Context) error {
			got = strings.Join(loadOptions(c).Flags["token-file"], " ")
			return nil
		}
		app := &cli.App{HideHelp: true, Commands: []*cli.Command{command}}
		err := app.Run([]string{"kelp", "restore", flag, "snapshot"})
		if err != nil || got != want {
			t.Errorf("%s: the setting is %q, want %q: %v", flag, got, want, err)
		}
	}
}
