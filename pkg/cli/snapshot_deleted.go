package cli

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func listDeletedObjects(c *cli.Context, cfg config.Config) error {
	client := deletions.NewClient(cfg)
	list, unanswered, err := client.List(c.Context, "")
	if err != nil {
		fmt.Fprintf(c.App.ErrWriter, "warning: listing only the snapshots on this server: %v\n", err)
		list, err = client.ListLocal()
	}
	if err != nil {
		return err
	}
	for _, u := range unanswered {
		fmt.Fprintf(c.App.ErrWriter, "warning: %v\n", u)
	}
	now := time.Now()
	return listing[deletions.Entry]{
		columns: []string{"NAME", "NAMESPACE", "AGE", "SIZE", "REVISION", "SERVERS"},
		wide:    []string{"CLAIMS"},
		row: func(e deletions.Entry) []string {
			var claims []string
			for _, claim := range e.Claims {
				claims = append(claims, claim.Name)
			}
			return []string{
				e.Name, e.Namespace, ageAt(now, e.Created), printable.Size(e.Size), strconv.FormatInt(e.Revision, 10),
				strings.Join(e.Servers, ","), strings.Join(claims, ","),
			}
		},
		name: func(e deletions.Entry) string { return e.Name },
	}.print(c.App.Writer, given(c, "output"), list)
}

// noteDeletedObjects mentions the snapshots of deleted objects above a table. They get no rows, because scripts take
// the last row for the newest snapshot of the cluster.
func noteDeletedObjects(c *cli.Context, cfg config.Config) {
	count, err := deletions.Count(cfg.Paths())
	if err == nil && count > 0 && !c.IsSet("output") {
		fmt.Fprintf(c.App.ErrWriter, "note: kelp snapshot list --deleted shows the snapshots of deleted objects (%d on this server)\n", count)
	}
}
