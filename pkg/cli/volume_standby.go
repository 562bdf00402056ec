package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/primary"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func resumeVolume(c *cli.Context, cfg config.Config) error {
	v := volumeCall{cli: c, config: cfg}
	claim, err := v.claim()
	if err != nil {
		return err
	}
	err = primary.Resume(c.Context, volumenode.MachineOf(cfg).AsPrimary(), claim, func(p standby.Pair) error {
		return confirm(c, fmt.Sprintf("This lets the pods of %s run without their standby.\nMake sure that %s is off: behind a broken network, both would accept writes.", claim, p.Standby))
	})
	switch {
	case errors.Is(err, primary.ErrNotFrozen):
		v.printf("No pod of %s is frozen on this machine. Nothing was changed.", claim)
	case errors.Is(err, primary.ErrNoPair):
		return hint.Wrap(fmt.Errorf("resume %s: %w", claim, err), "run this on the node of the volume, where kelp status shows the frozen claims")
	case err != nil:
		return err
	default:
		v.printf("The pods of %s run again. If the standby has taken over, kelp stops these pods as soon as it finds out.", claim)
	}
	return nil
}

// withStandbys adds columns before the state if a claim asks for a standby copy.
func withStandbys(table listing[volumelist.Status], list []volumelist.Status) listing[volumelist.Status] {
	if !slices.ContainsFunc(list, func(s volumelist.Status) bool { return s.Standby != nil }) {
		return table
	}
	at := len(table.columns) - 1
	plain := table.row
	table.columns = slices.Insert(slices.Clone(table.columns), at, "STANDBY", "LAG", "FAILOVER")
	table.row = func(s volumelist.Status) []string {
		return slices.Insert(plain(s), at, standbyCells(s.Standby, time.Now())...)
	}
	return table
}

// standbyCells returns the node, the lag, and who would promote the copy now.
func standbyCells(s *volumelist.StandbyStatus, now time.Time) []string {
	switch {
	case s == nil:
		return []string{"-", "-", "-"}
	case s.Node == "":
		return []string{"none", "-", "-"}
	case s.Empty:
		return []string{s.Node, "no copy yet", "-"}
	case s.Current.IsZero():
		return []string{s.Node, "unknown", "-"}
	case s.Armed:
		return []string{s.Node, ageAt(now, s.Current), string(standby.Auto)}
	}
	return []string{s.Node, ageAt(now, s.Current), string(standby.Manual)}
}

// standbyNote returns why the standby copy of a claim is not known to be ok, or "".
func standbyNote(s *volumelist.StandbyStatus) string {
	if s == nil {
		return ""
	}
	note := standbyFault(s)
	if s.Next != "" {
		note += "; " + s.Next + " becomes its standby when its copy is complete"
	}
	return strings.TrimPrefix(note, "; ")
}

func standbyFault(s *volumelist.StandbyStatus) string {
	switch {
	case s.Problem != "":
		return s.Problem
	case s.Node == "", s.Empty:
		return "no standby copy yet"
	case s.Current.IsZero():
		return "its standby did not respond"
	case s.Armed && !s.TakesOver.IsZero():
		return "its node reboots; the copy has all writes, and takes over at " + s.TakesOver.Local().Format(time.TimeOnly)
	case s.Reason != "":
		return "no failover: " + s.Reason
	}
	return ""
}
