//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	// inWordPress is the start of a command that runs in the container, in the directory of the site.
	inWordPress = "kelp kubectl -n wordpress exec -i deployment/wordpress -c wordpress -- "
	// wordPressHistory prints a text that changes if the pod restarts or loses its readiness.
	wordPressHistory = `kelp kubectl -n wordpress get pods -l app=wordpress -o jsonpath=` +
		`'{.items[0].status.containerStatuses[0].restartCount} {.items[0].status.conditions[?(@.type=="Ready")]}'`
)

// hardenedHtaccess forbids the installer, and each request that does not come through the gateway. That is
// at least as strict for a probe as rules on host names, HTTPS, user agents or addresses.
const hardenedHtaccess = `<Files install.php>
	Require all denied
</Files>
RewriteEngine On
RewriteCond %{HTTP_HOST} !=blog.example.com [OR]
RewriteCond %{HTTP:X-Forwarded-Proto} !=https
RewriteRule ^ - [F]
`

// heavyPlugin makes a page take most of PHP's memory_limit, and occupy its worker while /tmp/hold exists.
const heavyPlugin = `<?php
add_action('wp_footer', function () {
	$ballast = str_repeat('x', (100 << 20) - memory_get_usage());
	while (file_exists('/tmp/hold')) {
		usleep(100000);
	}
	echo 'heavy page of ', strlen($ballast);
});
`

// The example site stays ready with the rules of a security plugin and under a crowd, but not without
// its database.
func TestWordPressStaysOnline(t *testing.T) {
	scenario.NeedHosts(t, 3) // it boots one, but the crowd needs as much CPU time as two more
	s := scenario.OwnServer(t, scenario.SpecNamed("blog-online"), scenario.WithGateway)
	s.MustStartKelp(t)
	site := s.DeployWordPress(t)
	before := s.MustShell(t, wordPressHistory)

	t.Run("200 visitors get heavy pages", func(t *testing.T) { serveCrowd(t, s, site) })
	t.Run("a plugin hardens .htaccess", func(t *testing.T) {
		writeIntoWordPress(t, s, ".htaccess", hardenedHtaccess)
		ctx, cancel := context.WithTimeout(t.Context(), scenario.Ready)
		defer cancel()
		if _, err := site.Visit(ctx, "/wp-admin/install.php"); !strings.Contains(fmt.Sprint(err), "403 Forbidden") {
			t.Fatalf("the installer is not forbidden: %v", err)
		}
		awaitWordPressProbes(t, s)
		site.AwaitPosts(t, "Hello world!")
	})
	if after := s.MustShell(t, wordPressHistory); after != before {
		t.Fatalf("the restarts and the readiness changed from %s to %s", before, after)
	}

	t.Run("one command takes an update back", func(t *testing.T) { takeUpdateBack(t, s, site) })
	t.Run("the pod is ready only with its database", func(t *testing.T) {
		s.MustKubectl(t, "-n", "wordpress", "scale", "statefulset/mariadb", "--replicas=0")
		const ready = "kelp kubectl -n wordpress get pods -l app=wordpress -o jsonpath='{.items[0].status.containerStatuses[0].ready}'"
		s.AwaitOutputWithin(t, scenario.Ready, ready, "false")
		s.AwaitOutput(t, "kelp kubectl -n wordpress get events | grep -q 'connect to the database: '", "")
		s.MustKubectl(t, "-n", "wordpress", "scale", "statefulset/mariadb", "--replicas=1")
		site.AwaitPosts(t, "Hello world!")
	})
}

// takeUpdateBack changes the files and the database after a backup, and restores both.
func takeUpdateBack(t *testing.T, s *scenario.Server, site scenario.WordPress) {
	saved := regexp.MustCompile(`Backed up 2 of 2 volumes .* as (\S+)\.`).FindStringSubmatch(s.RunBlock(t, "applications.md", "update", nil))
	if saved == nil {
		t.Fatal("the backup does not have both volumes")
	}
	s.MustShell(t, inWordPress+"touch updated")
	if err := site.WritePost(t.Context(), "Updated"); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "kelp volume backup wordpress/files")
	s.CheckError(t, "it lacks wordpress/data-mariadb-0", "volume", "restore", "--all", "-n", "wordpress")
	s.RunBlock(t, "applications.md", "back", scenario.Placeholders{"NAME", saved[1]})
	site.AwaitPosts(t, "Hello world!")
	s.MustShell(t, inWordPress+"test ! -e updated")
	if posts, err := site.Posts(t.Context()); err != nil || slices.Contains(posts, "Updated") {
		t.Errorf("the posts are %q: %v", posts, err)
	}
}

// serveCrowd sends 200 requests at once. They occupy all workers until both probes have passed.
func serveCrowd(t *testing.T, s *scenario.Server, site scenario.WordPress) {
	writeIntoWordPress(t, s, "wp-content/mu-plugins/heavy.php", heavyPlugin)
	s.MustShell(t, inWordPress+"touch /tmp/hold")
	defer s.MustShell(t, inWordPress+"rm -f /tmp/hold wp-content/mu-plugins/heavy.php")
	var visitors errgroup.Group
	defer func() { _ = visitors.Wait() }() // after a failure
	ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
	defer cancel()
	for range 200 {
		visitors.Go(func() error {
			page, err := site.Visit(ctx, "/")
			if err == nil && !strings.Contains(page, "heavy page of ") {
				return fmt.Errorf("the page is incomplete after %d bytes", len(page))
			}
			return err
		})
	}
	// With cgroup v1, the kernel kills single workers, and the pod's status does not show that.
	const kills = inWordPress + "grep -hsw oom_kill /sys/fs/cgroup/memory.events /sys/fs/cgroup/memory/memory.oom_control || true"
	defer func() {
		if got := s.MustShell(t, "("+kills+") 2>/dev/null"); got != "oom_kill 0" {
			t.Errorf("the container's cgroup reports %q, want no kill for lack of memory", got)
		}
	}()
	s.AwaitOutput(t, "kelp kubectl -n wordpress logs deployment/wordpress -c wordpress | grep -q 'reached MaxRequestWorkers'", "")
	awaitWordPressProbes(t, s)
	s.MustShell(t, inWordPress+"rm /tmp/hold")
	if err := visitors.Wait(); err != nil {
		t.Errorf("a visitor got no page: %v", err)
	}

	// An idle connection would keep a worker from the visitors who wait.
	pod := s.AwaitPod(t, "wordpress", "app=wordpress", scenario.Soon)
	expectIn(t, s.MustShell(t, "curl -fsSI http://"+pod.Status.PodIP+"/wp-includes/images/blank.gif"), "Connection: close")
}

func writeIntoWordPress(t *testing.T, s *scenario.Server, path, text string) {
	t.Helper()
	s.MustShell(t, inWordPress+"tee "+path+" <<'END'\n"+text+"END")
}

// awaitWordPressProbes waits until the kubelet has counted more successes of both probes. It waits for two
// of the readiness probe, because the first can have begun before the call.
func awaitWordPressProbes(t *testing.T, s *scenario.Server) {
	t.Helper()
	passes := func(probe string) string {
		return "kelp kubectl get --raw /api/v1/nodes/" + s.Name + "/proxy/metrics/probes | " +
			`awk '/^prober_probe_total.container="wordpress".*"` + probe + `",result="successful"/ { n = $2 } END { print n + 0 }'`
	}
	ready := s.MustShell(t, passes("Readiness"))
	live := s.MustShell(t, passes("Liveness"))
	s.AwaitOutput(t, fmt.Sprintf("test $(%s) -ge $((%s + 2))", passes("Readiness"), ready), "")
	s.AwaitOutputWithin(t, scenario.PodUp, fmt.Sprintf("test $(%s) -gt %s", passes("Liveness"), live), "")
}
