package cli

import (
	"errors"
	"fmt"
	"math"
	"path/filepath"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	volumesetup "github.com/kelp-project/kelp/pkg/volumes/setup"
)

func volumeSetupCommand() *cli.Command {
	return &cli.Command{
		Name: "setup", Usage: "Put the volumes of this machine on btrfs, for standby copies",
		Description: `Formats a spare disk or a file, and copies the volumes while their pods run. Then it stops these
pods, copies the rest, compares all data, and mounts the copy through /etc/fstab. The old directory
stays until you delete it. After an interruption, run it again. A script must pass --yes.

In a file, a database runs at a much lower rate, and writes many times as much to the disk.

Examples:
  # Erase a spare disk, and use it
  kelp volume setup --disk /dev/sdb

  # Show what it would do with a file
  kelp volume setup --size 50Gi --dry-run`,
		Flags: withConfigFlags(
			&cli.StringFlag{Name: "disk", Usage: "Erase and use this empty `DEVICE`"},
			&cli.StringFlag{Name: "size", Usage: "Use a file of this `SIZE` in the data directory, such as 50Gi"},
			&cli.BoolFlag{Name: "dry-run", Usage: "Check and print the plan, and change nothing", DisableDefaultText: true},
			yesFlag(),
		),
		Action: withoutArguments(loading(loadAsRoot, setUpVolumes)),
	}
}

func volumeSetupRequest(c *cli.Context) (r volumesetup.Request, err error) {
	if text := c.String("size"); text != "" {
		size, err := humanize.ParseBytes(text)
		if err != nil || size < 1<<20 || size > math.MaxInt64 {
			return r, fmt.Errorf("invalid size %q: want a number with a unit, such as 50Gi", text)
		}
		r.Size = int64(size - size%(1<<20))
	}
	if device := c.String("disk"); device != "" {
		r.Disk, err = filepath.Abs(device)
	}
	return r, err
}

func setUpVolumes(c *cli.Context, cfg config.Config) error {
	v := volumeCall{cli: c, config: cfg}
	request, err := volumeSetupRequest(c)
	if err != nil {
		return err
	}
	machine, err := volumesetup.MachineOf(cfg)
	if err != nil {
		return err
	}
	plan, err := machine.Plan(c.Context, request)
	if errors.Is(err, volumesetup.ErrDone) {
		v.printf("%v. Nothing was changed.", err)
		return nil
	}
	if err != nil {
		return err
	}
	for _, line := range plan.Describe() {
		fmt.Fprintln(c.App.Writer, printable.Text(line))
	}
	for _, text := range plan.Warnings(c.Context) {
		v.warn("warning: " + text)
	}
	if c.Bool("dry-run") {
		v.printf("This was a dry run. Nothing was changed.")
		return nil
	}
	if err := confirmFormat(c, plan); err != nil {
		return err
	}
	return v.runSetup(plan)
}

func confirmFormat(c *cli.Context, plan volumesetup.Plan) error {
	switch {
	case plan.Finishes, c.Bool("yes"):
		return nil
	case !asks(c):
		return hint.New("formatting "+plan.Target()+" needs a confirmation, and there is no terminal", "pass --yes")
	}
	return confirm(c, "This formats "+plan.Target()+", and restarts the pods that have volumes on this machine.")
}

func (v volumeCall) runSetup(plan volumesetup.Plan) error {
	ctx, stop := untilInterrupt(v.cli)
	defer stop()
	printer := &progress.Printer{To: v.cli.App.ErrWriter, Terminal: isTerminal(v.cli.App.ErrWriter)}
	old, err := plan.Run(ctx, printer.Print)
	printer.Close()
	if err != nil {
		return err
	}
	v.printf("%s is on btrfs now, also after a reboot.", v.config.Paths().LocalStorage)
	if old != "" {
		v.printf("%s contains the volumes as they were before this change. Delete it once the applications work.", old)
	}
	return nil
}
