package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func volumeCommand() *cli.Command {
	flags := func(more ...cli.Flag) []cli.Flag {
		return withConfigFlags(append(more, &cli.StringFlag{Name: "namespace", Aliases: []string{"n"}, Usage: "`NAMESPACE` of claims that are named without one", DefaultText: "default"})...)
	}
	snapshot := func() cli.Flag {
		return &cli.StringFlag{Name: "snapshot", Usage: "Use the backup in the snapshot with this `NAME`", DefaultText: "the newest"}
	}
	dir := func() cli.Flag {
		return &cli.StringFlag{Name: "dir", Usage: "Put the volume below this `DIRECTORY` of the node, or into the default one with \"default\"", DefaultText: "the one that it has"}
	}
	entry := func() cli.Flag {
		return &cli.StringFlag{Name: "id", Usage: "Use only the data with this `ID` in kelp volume list --deleted"}
	}
	return &cli.Command{
		Name: "volume", Usage: "List, back up, restore, move, undelete and import local volumes",
		Subcommands: []*cli.Command{{
			Name: "list", Aliases: []string{"ls"}, Usage: "List the local volumes, the copies of one, or the trash", ArgsUsage: "[CLAIM]",
			Description: `A claim is NAMESPACE/NAME, or NAME with --namespace.

Examples:
  # List the volumes with their size and last backup
  kelp volume list

  # List the directory, the data in the trash and the backups of a claim
  kelp volume list shop/data

  # List the data in the trash
  kelp volume list --deleted`,
			Flags: flags(listFlag(),
				&cli.BoolFlag{Name: "deleted", Usage: "List the data of deleted, replaced and moved volumes in the trash", DisableDefaultText: true},
				&cli.BoolFlag{Name: "all", Usage: "List all copies of the claim also with -o json, yaml or name, not only its backups", DisableDefaultText: true}),
			Action: withVolumes(0, 1, listVolumes),
		}, {
			Name: "backup", Usage: "Back up volumes without a snapshot of the datastore", ArgsUsage: "[CLAIM...]",
			Description: `Without a claim, backs up all volumes that are not excluded. The backup is kept until you run
kelp volume forget. Exits with status 1 if a volume failed.

Examples:
  # Back up a volume before a change
  kelp volume backup shop/data`,
			Flags:  flags(&cli.BoolFlag{Name: "start-over", Usage: "Back up to a directory or bucket that has lost all earlier backups", DisableDefaultText: true}),
			Action: withVolumes(0, -1, backUpVolumes),
		}, {
			Name: "scan", Usage: "Find backups of volumes that the cluster does not know", ArgsUsage: "[DIRECTORY | s3://BUCKET/FOLDER]",
			Description: `Adds the backups next to the snapshots to kelp volume list, by default those in the configured
bucket or directory. It changes no file there. The first start after a restore does this by itself.

Examples:
  # Find the backups of a lost cluster with its server token
  kelp volume scan s3://backups/old --token-file /root/old-token`,
			Flags:  withConfigFlags(&ownFlag{&cli.StringFlag{Name: "token-file", Usage: "Also open backups with the server token in this `FILE`"}}),
			Action: withVolumes(0, 1, scanVolumes),
		}, {
			Name: "accept", Usage: "Confirm that a claim was meant to lose its data", ArgsUsage: "CLAIM",
			Description: `Ends the problem volume-shrank. The last full backup then expires with its snapshot, or at once if
that is gone. So do the backups that have diverged from the volume.

Also ends the problem volume-recreated. A claim that waits for its former data gets an empty volume.
That data then expires as usual, in the trash and in its backups.

Examples:
  # Confirm a cleanup, or a new installation
  kelp volume accept shop/data`,
			Flags: flags(yesFlag()), Action: withVolumes(1, 1, acceptLoss),
		}, {
			Name: "forget", Usage: "Delete backups that kelp volume backup has made", ArgsUsage: "NAME...",
			Description: `The newest backup of a volume that still exists is kept until there is another one. The volumes
of a snapshot are deleted with that snapshot, or with --force.

Examples:
  # Delete a backup
  kelp volume forget volumes-20270102t030405z`,
			Flags:  withConfigFlags(yesFlag(), &cli.BoolFlag{Name: "force", Usage: "Also delete the volumes of a snapshot", DisableDefaultText: true}),
			Action: withVolumes(1, -1, forgetVolumes),
		}, {
			Name: "restore", Usage: "Replace the data of a volume with a backup", ArgsUsage: "[CLAIM...]",
			Description: `Builds the new directory, deletes the pods that use the claim, swaps the directories and moves
the old one to the trash. Pods without a controller are created again, and so is a claim that was
deleted. The restore continues if you interrupt the command.

If the volume has a newer copy, as in the trash, a terminal proposes that. A script gets the backup
and a note. The volume of a lost node gets its newest copy, unless you name a snapshot.

Several claims, or with --all the claims of a namespace, are restored together from one snapshot,
which must have all of them. Their pods stay stopped until the last volume is in place. If one
volume fails, all keep their data.

The backups of the replicas of a StatefulSet or operator are from different moments. To replace
their data, confirm that on a terminal, or pass --replace-replicas; --yes is not enough.

Examples:
  # Go back to the newest backup
  kelp volume restore shop/data

  # Take both volumes of an application back
  kelp volume restore shop/data shop/files

  # Take all volumes of a namespace back
  kelp volume restore --all --namespace shop

  # Restore the last backup that is more than an hour old into a new claim
  kelp volume restore shop/data --before 1h --to data-old

  # Give staging a copy of the data of production
  kelp volume restore prod/data --to staging/data --replace

  # Give a deleted or missing volume its newest data, wherever that is
  kelp volume restore shop/data --prefer newest

  # Put the volumes of evicted nodes on other nodes
  kelp volume restore --lost`,
			Flags: flags(snapshot(), dir(), yesFlag(), replicasFlag(), preferFlag(copies.PreferBackup, "backup, or newest if the node is lost"),
				&cli.StringFlag{Name: "node", Usage: "Put the volume on this `NODE`", DefaultText: "its node, or any if that is gone"},
				&cli.StringFlag{Name: "before", Usage: "Use the last backup before this `TIME`, such as 1h or 22:00"},
				&cli.StringFlag{Name: "to", Usage: "Restore into this `CLAIM`, and leave the original unchanged"},
				&cli.BoolFlag{Name: "replace", Usage: "Restart the pods of the claim in --to, and move its current data to the trash", DisableDefaultText: true},
				&cli.BoolFlag{Name: "all", Usage: "Restore all volumes of the namespace together, from one snapshot", DisableDefaultText: true},
				&cli.BoolFlag{Name: "lost", Usage: "Restore all volumes of nodes that have left the cluster", DisableDefaultText: true}),
			Action: withVolumes(0, -1, restoreVolume),
		}, {
			Name: "move", Aliases: []string{"mv"}, Usage: "Move a volume to another node or disk", ArgsUsage: "CLAIM [NODE]",
			Description: `Copies the data while the pods run, deletes the pods, copies what has changed, compares the copy
with its source, and moves the source to the trash. The move continues if you interrupt the command.
A move to the claim's standby uses that copy.

Examples:
  # Move a volume and its pods to worker-2
  kelp volume move shop/data worker-2

  # Move a volume to a second disk of its node
  kelp volume move shop/data --dir /mnt/fast`,
			Flags: flags(dir(), yesFlag()), Action: withVolumes(1, 2, moveVolume),
		}, {
			Name: "undelete", Usage: "Bring the data of a volume back from the trash", ArgsUsage: "CLAIM",
			Description: `Takes the newest data of the claim out of the trash, on the node that has it. A deleted claim is
created again, and a claim that waits for its former data gets it. If the claim has a volume, its
pods are restarted and its current data goes to the trash, so a second undelete undoes the first.
If a backup of the volume is newer, a terminal proposes that.

Examples:
  # Undo the deletion of a claim, or a restore
  kelp volume undelete shop/data

  # Put older data into a new claim
  kelp volume undelete shop/data --id k3m5q7xwab --to data-old`,
			Flags: flags(entry(), yesFlag(), replicasFlag(), preferFlag(copies.PreferTrash, "trash"),
				&cli.StringFlag{Name: "to", Usage: "Put the data into this new `CLAIM`, and leave the original unchanged"}),
			Action: withVolumes(1, 1, undeleteVolume),
		}, {
			Name: "import", Usage: "Fill a claim from a directory or a tar archive", ArgsUsage: "CLAIM DIRECTORY|ARCHIVE|-",
			Description: `Copies the files with their owners, modes, times, links and extended attributes, and verifies
them. The volume gets all files or none, and the source stays unchanged. The claim must exist, and
its volume can be on any node. An archive can be compressed with gzip or zstd.

Examples:
  # Fill a new claim before its pods start
  kelp volume import shop/data /srv/shop

  # Copy a directory of another machine into a volume on worker-2
  ssh old tar -C /srv/shop --xattrs --sparse -c . | kelp volume import shop/data - --node worker-2`,
			Flags: flags(replicasFlag(),
				&cli.StringFlag{Name: "node", Usage: "Create the volume of a pending claim on this `NODE`", DefaultText: "this one"},
				&cli.BoolFlag{Name: "replace", Usage: "Restart the pods of the claim, and move its current files to the trash", DisableDefaultText: true}),
			Action: withVolumes(2, 2, importVolume),
		}, {
			Name: "purge", Usage: "Empty the trash of volumes", ArgsUsage: "[CLAIM]",
			Description: `Deletes the data that kelp volume list --deleted shows, for good. Data that never expires,
and copies of a volume that is out of reach, stay unless you name their claim or their ID.
The backups of a deleted claim whose data is purged then expire with their snapshots, even if
the claim was created again. Exits with status 1 if a node does not respond.
Without a terminal, the command needs a claim, an ID or --yes.

Examples:
  # Empty the trash on all nodes
  kelp volume purge

  # Delete the former data of one claim
  kelp volume purge shop/data`,
			Flags: flags(entry(), yesFlag()), Action: withVolumes(0, 1, purgeVolumes),
		}, {
			Name: "cancel", Usage: "Cancel the restore, move, undelete or import of a volume", ArgsUsage: "CLAIM",
			Description: `The pods start again with the data that they had.

Examples:
  # Cancel a move
  kelp volume cancel shop/data`,
			Flags: flags(), Action: withVolumes(1, 1, cancelVolume),
		}, volumeSetupCommand(), {
			Name: "resume", Usage: "Thaw the pods of a volume that has lost its standby and quorum", ArgsUsage: "CLAIM",
			Description: `Run this on the node of the volume, as root, when you know that its standby is off. With
kelp.io/standby: auto, a node that reaches neither the standby nor a server with quorum freezes the
pods. If only the network is broken, the standby takes over, and both would accept writes.

Examples:
  # Continue on the last machine that works
  kelp volume resume shop/data`,
			Flags: flags(yesFlag()), Action: takesOne("claim", "kelp status shows the frozen ones", loading(loadAsRoot, resumeVolume)),
		}, {
			Name: "credentials", Usage: "Print what restic needs to read the backups of a volume", ArgsUsage: "CLAIM",
			Description: `Prints the repository and its password as commands for a shell. For a bucket, restic also needs
your access keys.

Examples:
  # List the backups with restic
  eval "$(kelp volume credentials shop/data)" && restic snapshots`,
			Flags: flags(snapshot(), outputFlag("shell", "json")), Action: withVolumes(1, 1, volumeCredentials),
		}},
	}
}

// volumeCall is a call of a subcommand of kelp volume.
type volumeCall struct {
	cli     *cli.Context
	config  config.Config
	cluster *volumes.Cluster
}

// withVolumes returns an action that takes least to most arguments, or any number for -1.
func withVolumes(least, most int, do func(context.Context, volumeCall) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() < least || most >= 0 && c.NArg() > most {
			return hint.Wrap(fmt.Errorf("%s takes %s", commandLine(c), c.Command.ArgsUsage), "kelp volume list shows the claims")
		}
		cfg, err := loadOnServer(c)
		if err != nil {
			return err
		}
		cluster, err := volumes.Open(cfg)
		if err != nil {
			return err
		}
		defer cluster.Close()
		limited, cancel := context.WithTimeout(c.Context, requestTimeout)
		defer cancel()
		if _, err := cluster.Sets(limited); err != nil { // later requests wait for the datastore
			return explainTimeout(err)
		}
		ctx, stop := untilInterrupt(c)
		defer stop()
		c.Context = ctx // a signal also ends a question
		err = do(ctx, volumeCall{c, cfg, cluster})
		if errors.Is(err, errDeclined) {
			return errDeclined
		}
		if err != nil && ctx.Err() != nil && !errors.Is(err, planning.ErrImportInterrupted) {
			return hint.New("interrupted; the servers continue", "kelp volume list shows the progress")
		}
		return err
	}
}

// claim returns the claim in the first argument, as namespace/name.
func (v volumeCall) claim() (string, error) {
	return claimName(v.cli.Args().First(), v.cli.String("namespace"))
}

// claimName returns namespace/name for a name that may lack the namespace.
func claimName(text, otherwise string) (string, error) {
	namespace, name, both := strings.Cut(text, "/")
	if !both {
		if namespace, name = otherwise, text; namespace == "" {
			namespace = "default"
		}
	}
	if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Subdomain(name)) > 0 {
		return "", fmt.Errorf("invalid claim %q: want NAMESPACE/NAME or NAME", text)
	}
	return namespace + "/" + name, nil
}

func (v volumeCall) warn(text string) { fmt.Fprintln(v.cli.App.ErrWriter, printable.Line(text)) }

func (v volumeCall) printf(format string, args ...any) {
	fmt.Fprintln(v.cli.App.Writer, printable.Line(fmt.Sprintf(format, args...)))
}
