//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The namespace of the example is deleted while an author publishes. One command of the manual brings back
// each post that WordPress has confirmed, although the backup is older.
func TestDeletedWordPressLosesNoPost(t *testing.T) {
	scenario.NeedHosts(t, 2) // MariaDB and PHP need as much CPU time as another server
	s := scenario.OwnServer(t, scenario.SpecNamed("blog-deleted"), scenario.WithGateway)
	s.MustStartKelp(t)
	site := s.DeployWordPress(t)
	s.MustShell(t, "kelp snapshot save --name=monday --volumes")

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var confirmed []string
	var writer sync.WaitGroup
	writer.Go(func() {
		ticks := time.Tick(time.Second / 2)
		for number := 1; ctx.Err() == nil; number++ {
			if title := fmt.Sprint("after the backup ", number); site.WritePost(ctx, title) == nil {
				confirmed = append(confirmed, title)
			}
			<-ticks
		}
	})
	site.AwaitPosts(t, "after the backup 5")
	s.MustKubectl(t, "delete", "namespace", "wordpress")
	stop()
	writer.Wait()

	s.AwaitOutputWithin(t, scenario.PodUp, "kelp volume list --deleted -o name | wc -l", "2")
	expectIn(t, s.MustShell(t, "kelp volume list wordpress/data-mariadb-0"), "trash", "backup")
	const dryRun = "kelp snapshot restore monday --namespace wordpress --dry-run"
	expectIn(t, s.MustShell(t, dryRun), "the trash has newer data", "--prefer newest")
	expectIn(t, s.MustShell(t, "echo | script -qec '"+dryRun+"' /dev/null"), "Take the newer data? [Y/n]", "data from the trash of node "+s.Name+", with all writes",
		"repeat the update")

	t.Log(s.RunBlock(t, "recover.md", "namespace", scenario.Placeholders{"$SNAPSHOT", "monday", "shop", "wordpress"}))
	site.AwaitPosts(t, confirmed...)
	site.CheckDatabase(t)
	t.Logf("all %d confirmed posts are back", len(confirmed))
}
