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

const wordPressVersion = "kelp kubectl -n wordpress get pods -l app=wordpress -o 'jsonpath={..spec.containers[0].image}'"

// The example is updated, and its namespace is deleted while an author publishes. One command of the manual brings back
// the last version and each post that WordPress has confirmed, although the only backup is older.
func TestDeletedWordPressLosesNoPost(t *testing.T) {
	scenario.NeedHosts(t, 2) // MariaDB and PHP need as much CPU time as another server
	s := scenario.OwnServer(t, scenario.SpecNamed("blog-deleted"), scenario.WithGateway)
	s.MustStartKelp(t)
	site := s.DeployWordPress(t)
	s.MustShell(t, "kelp snapshot save --name=monday --volumes")
	s.ImportStandIns(t, scenario.WordPressUpdate)
	s.MustKubectl(t, "-n", "wordpress", "set", "image", "deployment/wordpress", "*="+scenario.WordPressUpdate.Name)
	s.MustKubectl(t, "-n", "wordpress", "rollout", "status", "deployment/wordpress", "--timeout=5m")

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
	const fromMonday = "kelp snapshot restore monday --namespace wordpress"
	expectIn(t, s.MustShell(t, "! "+fromMonday+" 2>&1"), "wordpress/wordpress (Deployment)", "--prefer backup", "--keep-newer-data")
	s.AwaitOutput(t, "kelp kubectl get --ignore-not-found namespace/wordpress", "")
	expectIn(t, s.MustShell(t, fromMonday+" --dry-run --prefer backup"), "data from monday", "the trash has newer data")
	expectIn(t, s.MustShell(t, fromMonday+" --dry-run --keep-newer-data"), "data from the trash of node "+s.Name, "newer than the snapshot", "--prefer backup")

	t.Log(s.RunBlock(t, "recover.md", "namespace", scenario.Placeholders{"shop", "wordpress"}))
	site.AwaitPosts(t, confirmed...)
	s.AwaitOutput(t, wordPressVersion, scenario.WordPressUpdate.Name)
	site.CheckDatabase(t)
	t.Logf("all %d confirmed posts are back", len(confirmed))
}
