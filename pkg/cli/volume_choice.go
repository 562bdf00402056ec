package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	human "k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// preferFlag returns the flag that chooses between the newest copy and the kind that a command takes.
func preferFlag(other copies.Preference, byDefault string) cli.Flag {
	return &cli.StringFlag{
		Name: "prefer", Usage: fmt.Sprintf("Take this `COPY` of a volume, without a question: %s or %s", copies.PreferNewest, other), DefaultText: byDefault,
	}
}

// replicasFlag returns the flag that confirms the replacement of the data of replicas. --yes does not, because a script
// can pass it for claims that nobody has thought of as replicas.
func replicasFlag() cli.Flag {
	return &cli.BoolFlag{Name: replicas.Flag, Usage: "Replace the data of replicas, although their copies are from different moments", DisableDefaultText: true}
}

// preference returns the value of a preferFlag.
func preference(c *cli.Context, other copies.Preference) (copies.Preference, error) {
	value := copies.Preference(c.String("prefer"))
	if c.IsSet("prefer") && value != copies.PreferNewest && value != other {
		return "", fmt.Errorf("invalid --prefer %q: want %s or %s", value, copies.PreferNewest, other)
	}
	return value, nil
}

// volumeQuestions returns the questions of a command that recovers volumes. Without a terminal, it has none.
func volumeQuestions(c *cli.Context, cfg config.Config) planning.Questions {
	q := planning.Questions{Waiting: progressTo(c.App.ErrWriter), ReplaceReplicas: c.Bool(replicas.Flag)}
	if !asks(c) {
		return q
	}
	q.TakeNewest = func(plans []planning.Plan) (bool, error) {
		return choose(c, describeNewer(plans, time.Now()), "Take the newer data?")
	}
	q.Confirm = func(plans []planning.Plan) error { return confirmPlans(c, plans, cfg) }
	return q
}

// confirmPlans asks whether to run the plans. If the command has since been sent to the background, nobody can
// answer, and the data of replicas stays.
func confirmPlans(c *cli.Context, plans []planning.Plan, cfg config.Config) error {
	if conflict, found := planning.ReplicasIn(plans); found && !asks(c) {
		return conflict
	}
	return confirm(c, describeLosses(plans, cfg))
}

// describeNewer shows both copies of each claim.
func describeNewer(plans []planning.Plan, now time.Time) string {
	var text strings.Builder
	for _, p := range plans {
		if p.Newer.IsUndatedAgainst(p.Taken) {
			fmt.Fprintf(&text, "Claim %s may have newer data than this command would take. A clock was wrong:\n", p.Claim)
			fmt.Fprintf(&text, "  probably newer: %s\n", p.Newer)
			fmt.Fprintf(&text, "  probably older: %s\n", p.Taken)
			continue
		}
		fmt.Fprintf(&text, "Claim %s has newer data than this command would take:\n", p.Claim)
		fmt.Fprintf(&text, "  newer: %s (%s old)\n", p.Newer, ageAt(now, p.Newer.Time))
		fmt.Fprintf(&text, "  older: %s (%s old)\n", p.Taken, ageAt(now, p.Taken.Time))
	}
	text.WriteString("Once an application writes to the older data, no single copy contains all writes.")
	return text.String()
}

// describeLosses says which data the plans replace or move, and which nodes they do without.
func describeLosses(plans []planning.Plan, cfg config.Config) string {
	kept := human.HumanDuration(time.Duration(cfg.Volumes.KeepDeleted))
	fate := fmt.Sprintf("The current data stays in the trash for %s, unless the disk fills up.", kept)
	if cfg.Volumes.KeepDeleted == 0 {
		fate = "The current data is deleted, because volumes.keepDeleted is 0."
	}
	var lines []string
	for _, p := range plans {
		if p.Replaces != "" {
			lines = append(lines, fmt.Sprintf("This restarts the pods of %s, and replaces its current data on node %s with %s.", p.Claim, p.Replaces, p.Taken), fate)
		}
		for _, node := range p.Unasked {
			lines = append(lines, fmt.Sprintf("For %s: node %s was not asked, and may have newer data than %s.", p.Claim, node.Node, p.Taken))
		}
		for _, move := range p.Moves {
			lines = append(lines, fmt.Sprintf("For %s: %s.", p.Claim, move))
		}
	}
	if conflict, found := planning.ReplicasIn(plans); found {
		lines = append(lines, conflict.Warning())
	}
	return strings.Join(lines, "\n")
}

// printRecovered prints which data a claim has got.
func (v volumeCall) printRecovered(r planning.Result) {
	switch {
	case r.Unchanged:
		v.printf("Claim %s already uses its newest data, on node %s. Nothing was changed.", r.Claim, r.Node)
	case r.From == copies.Backup:
		v.printf("Restored %s on node %s from %s, backed up at %s.", r.Claim, r.Node, r.Backup.Set, r.Backup.Time.UTC().Format(time.RFC3339))
	case r.From == copies.Standby:
		v.printf("Restored %s on node %s from its standby copy, with all writes until %s.", r.Claim, r.Node, r.DataTime.UTC().Format(time.RFC3339))
	case r.From == copies.Trash:
		v.printf("Restored %s on node %s from the trash, as it was at %s.", r.Claim, r.Node, r.DataTime.UTC().Format(time.RFC3339))
	default:
		v.printf("Restored %s on node %s from a directory that was left on a node.", r.Claim, r.Node)
	}
	v.note(r)
}
