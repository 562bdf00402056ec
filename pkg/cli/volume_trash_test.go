package cli

import (
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestPurgeWithoutTerminalNeedsClaimOrIDOrYes(t *testing.T) {
	t.Parallel()
	for arguments, isAllowed := range map[string]bool{"": false, "-n shop": false, "shop/data": true, "--id k3m5q7xwab": true, "--yes": true, "-y -n shop": true} {
		flags := []cli.Flag{yesFlag(), &cli.StringFlag{Name: "id"}, &cli.StringFlag{Name: "n"}}
		app := &cli.App{Reader: strings.NewReader("y\n"), HideHelp: true, Flags: flags, Action: checkMayPurge}
		if err := app.Run(strings.Fields("purge " + arguments)); (err == nil) != isAllowed {
			t.Errorf("%q: %v", arguments, err)
		}
	}
}
