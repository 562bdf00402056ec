package cli

import (
	"cmp"
	"errors"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func etcdCommand() *cli.Command {
	return &cli.Command{
		Name:  "etcd",
		Usage: "Show the state of etcd",
		Subcommands: []*cli.Command{{
			Name:  "members",
			Usage: "List the etcd members",
			Description: `Shows which members are voters, which one is the leader, and how many log entries each is behind.
Run this on a server, as root.

Examples:
  # List the etcd members
  kelp etcd members`,
			Flags:  withConfigFlags(listFlag()),
			Action: loading(runningConfig, members),
		}},
	}
}

func members(c *cli.Context, cfg config.Config) error {
	switch datastore.Kind(cfg) {
	case config.DatastoreExternal:
		return errors.New("the cluster uses an external datastore: kelp runs no etcd members")
	case config.DatastoreSQLite:
		return errors.New("the cluster uses SQLite: it migrates to etcd when a second server joins")
	}
	list, err := datastore.New(cfg).ObserveMembers(c.Context)
	if err != nil {
		return err
	}
	return memberListing.print(c.App.Writer, given(c, "output"), list)
}

var memberListing = listing[voters.Member]{
	columns: []string{"NAME", "ROLE", "BEHIND", "SIZE", "REVISION", "ADDRESS", "PROBLEM"},
	wide:    []string{"ID"},
	row: func(m voters.Member) []string {
		role := "voter"
		switch {
		case m.Learner:
			role = "learner"
		case m.Leader:
			role = "leader"
		}
		return []string{
			cmp.Or(m.Name, "(joining)"), role, strconv.FormatUint(m.Behind, 10), printable.Size(m.DBSize), strconv.FormatInt(m.Revision, 10),
			strings.Join(m.URLs, ","), m.Problem, strconv.FormatUint(m.ID, 16),
		}
	},
	name: func(m voters.Member) string { return m.Name },
}
