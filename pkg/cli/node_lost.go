package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	human "k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/lost"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func nodeLostCommand() *cli.Command {
	return &cli.Command{
		Name: "lost", Usage: "Move the pods and volumes of a machine that is down", ArgsUsage: "NAME",
		Description: `Run this on a server, as root, when you know that the machine is off. It refuses one that responds.
It sets the out-of-service taint, deletes the node's pods, and offers to restore its local volumes
on another node, each from its newest copy. It is safe to repeat. If the machine returns, kelp
removes the taint, and keeps its data of restored volumes in the trash until you purge it.

Examples:
  # Move the pods, and ask before restoring volumes
  kelp node lost worker-2

  # Also restore the volumes, without questions
  kelp node lost --yes --node worker-3 worker-2`,
		Flags: withConfigFlags(
			&cli.BoolFlag{Name: "yes", Aliases: []string{"y"}, Usage: "Do not ask, and restore the volumes, also without a terminal", DisableDefaultText: true},
			&cli.BoolFlag{Name: "no-restore", Usage: "Leave the local volumes on the machine", DisableDefaultText: true},
			&cli.StringFlag{Name: "node", Usage: "Restore the volumes on the node with this `NAME`", DefaultText: "one that has their newest copy, or the one with the fewest"},
			preferFlag(copies.PreferBackup, "newest"),
		),
		Action: takesOne("name", "kelp node list shows them", loading(loadOnServer, nodeLost)),
	}
}

func nodeLost(c *cli.Context, cfg config.Config) error {
	prefer, err := preference(c, copies.PreferBackup)
	if err != nil {
		return err
	}
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return err
	}
	defer cluster.Close()
	ctx, stop := untilInterrupt(c)
	defer stop()
	c.Context = ctx // a signal also ends a question
	node, err := lost.Find(ctx, cfg, cluster.Documents, cluster.Kube, c.Args().First())
	if err == nil {
		err = lostCall{volumeCall{c, cfg, cluster}, node, prefer}.run(ctx)
	}
	if ctx.Err() != nil {
		return hint.New("interrupted", "run the command again to continue")
	}
	return err
}

// lostCall is a run of kelp node lost.
type lostCall struct {
	volumeCall
	node   lost.Node
	prefer copies.Preference
}

func (l lostCall) run(ctx context.Context) error {
	name := l.node.Name
	if err := l.node.CheckTarget(ctx, l.cli.String("node")); err != nil {
		return err
	}
	if err := l.node.CheckSilent(ctx, progressTo(l.cli.App.ErrWriter)); err != nil {
		return err
	}
	if err := l.confirm(ctx, "This deletes the pods of node "+name+", so that their controllers start them elsewhere.\n"+
		"Make sure that the machine is off: behind a broken network, its pods would run twice."); err != nil {
		return err
	}
	pods, err := l.node.Declare(ctx)
	if err != nil {
		return err
	}
	l.printf("Node %s is out of service until it returns. If it never will, run: kelp node evict %[1]s", name)
	if l.node.Role == registry.Server {
		l.printf("It still counts as a server. kelp doctor shows whether the cluster tolerates another failure.")
	}
	for _, p := range pods {
		if metav1.GetControllerOf(&p) == nil {
			l.printf("Pod %s/%s had no controller: create it again.", p.Namespace, p.Name)
		}
	}
	return l.offerRestore(ctx)
}

// confirm asks on a terminal, and probes again afterwards, because the machine can boot meanwhile.
func (l lostCall) confirm(ctx context.Context, consequence string) error {
	if !asks(l.cli) {
		return nil
	}
	if err := confirm(l.cli, consequence); err != nil {
		return err
	}
	return l.node.CheckSilent(ctx, progressTo(l.cli.App.ErrWriter))
}

func (l lostCall) offerRestore(ctx context.Context) error {
	r := planning.RescueRequest{Lost: l.node.Name, Node: l.cli.String("node"), Prefer: l.prefer}
	r.Waiting = progressTo(l.cli.App.ErrWriter)
	plans, err := planning.For(l.cluster).PlanRescue(ctx, r)
	if err != nil {
		return err
	}
	var restorable []planning.Plan
	var undecided error
	for _, p := range plans {
		needsDecision := p.AwaitsNode() || errors.As(p.Err, new(copies.NotConsistentError))
		switch {
		case p.Resumes():
			l.printf("Volume %s is being restored on node %s.", p.Claim, p.Node)
		case needsDecision && l.mayRestore():
			undecided = errors.Join(undecided, fmt.Errorf("restore %s: %w", p.Claim, p.Err))
			continue
		case needsDecision:
			l.printf("Volume %s cannot be restored yet: %v", p.Claim, p.Err)
			continue
		case p.Taken.Kind == "":
			l.printWaiting(p)
			continue
		case p.Taken.Kind == copies.Backup:
			l.printf("Volume %s has a backup that is %s old.", p.Claim, human.HumanDuration(time.Since(p.Taken.Time)))
		default:
			l.printf("Volume %s has a copy that is %s old: %s.", p.Claim, human.HumanDuration(time.Since(p.Taken.Time)), p.Taken)
		}
		restorable = append(restorable, p)
	}
	if len(restorable) == 0 {
		return undecided
	}
	if err := l.restore(ctx, restorable); !errors.Is(err, errDeclined) {
		return errors.Join(err, undecided)
	}
	l.printf("No volume was restored, so their pods wait for the machine. To restore them: kelp node lost --yes %s", l.node.Name)
	return undecided
}

// printWaiting says what to do about a volume without a copy.
func (l lostCall) printWaiting(p planning.Plan) {
	namespace, claim, _ := strings.Cut(p.Claim, "/")
	l.printf("Volume %s waits for the machine: %v.", p.Claim, p.Err)
	l.printf("To continue with a new, empty claim, keep the data on the machine, and delete the old claim:")
	l.printf(`→ kelp kubectl patch pv %s -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' && kelp kubectl -n %s delete pvc %s`, p.Volume, namespace, claim)
	l.printf("If the new claim waits for that data, let it start empty: kelp volume accept %s", p.Claim)
}

// mayRestore reports whether the user has allowed the restore of the volumes, or can be asked.
func (l lostCall) mayRestore() bool {
	attended := asks(l.cli) || l.cli.Bool("yes")
	return attended && !l.cli.Bool("no-restore")
}

func (l lostCall) restore(ctx context.Context, plans []planning.Plan) error {
	if !l.mayRestore() {
		return errDeclined
	}
	nodes := sets.New[string]()
	for _, p := range plans {
		nodes.Insert(p.Node)
	}
	consequence := "This restores these copies on node " + strings.Join(sets.List(nodes), " and node ") + ". The applications continue without newer changes."
	if err := l.confirm(ctx, strings.TrimSpace(consequence+"\n"+describeLosses(plans, l.config))); err != nil {
		return err
	}
	return l.printRestored(planning.For(l.cluster).Rescue(ctx, plans, progressTo(l.cli.App.ErrWriter)))
}
