//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/history/dashboard"
	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/periodtest"
	"github.com/kelp-project/kelp/tests/internal/browser"
)

// dashboardTab is a browser that shows the page of kelp dashboard.
type dashboardTab struct {
	*browser.Browser
	t *testing.T
}

// checkMadeUpHistories shows histories that a new cluster does not have. It leaves screenshots next to the
// logs: look at them after a change of the page.
func (d dashboardTab) checkMadeUpHistories() {
	d.serve(madeUpHistory(periodtest.Empty))
	d.awaitTitle("No current record")
	d.KeepScreenshot("empty")

	d.serve(madeUpHistory(func(q period.Query) period.View { return periodtest.Healthy(q, 100) }))
	d.awaitTitle("All is well")
	d.KeepScreenshot("100-sites")
	d.Click("#sites button")
	d.checkCount("#sites a.row", 100)

	d.checkBrokenCluster()
	d.checkTextStaysText()
	d.checkRefresh()
}

func (d dashboardTab) checkBrokenCluster() {
	d.save(madeUpHistory(periodtest.Broken))
	d.awaitTitle("2 things need attention")
	d.checkText("main", "90.91%", "full in about 4d", "shop/data 8.0 GiB", "server-3 are missing", "only on server-1", "no records until")
	d.checkText("#services", "shop/broker", "100%")
	d.KeepScreenshot("broken")
	d.checkPhone("phone")
	d.Prefer("dark")
	d.Await("html.dark")
	d.KeepScreenshot("dark")
	d.Click("button#theme")
	d.checkCount("html.dark", 0)
	d.Prefer("light")

	d.Click("a.row.site[href*=wiki]")
	d.awaitTitle("wiki.example.com")
	// The reboot, its rollout and its failure are marked, but not the rollout in another namespace.
	d.checkCount("[aria-label=availability] .mark", 3)
	if runs := d.Number(`document.querySelector("[aria-label=availability] .line").getAttribute("d").match(/M/g).length`); runs != 2 {
		d.t.Errorf("the line of a period with one gap has %d parts", runs)
	}
	d.Click(`[aria-label="response time"] ~ .dot[data-tone=error]`)
	d.checkText("#tip", "median", "32 of its last 32 requests")
	d.KeepScreenshot("site")
	d.checkPhone("phone-site")
	d.Click("nav a[href*=month]")
	d.Await("nav a[href*=month][aria-current=true]")
	d.checkText("main", "wiki.example.com", "2d11h")
	d.Click("a.back")
	d.Click("a.node[href$=server-1]")
	d.awaitTitle("server-1")
	d.KeepScreenshot("node")
	if loaded := d.Number(`performance.getEntriesByType("resource").length`); loaded != 0 {
		d.t.Errorf("the saved page has loaded %d resources", loaded)
	}
}

func (d dashboardTab) checkTextStaysText() {
	text := `</script><!--"'><img src=x>&amp;{{script}}` + strings.Repeat("long", 60)
	for _, open := range []func(display.Source){d.serve, d.save} {
		open(madeUpHistory(func(q period.Query) period.View { return periodtest.WithText(q, text) }))
		d.checkText("#sites", text)
		d.checkCount("img", 0)
		d.checkPhone("text")
		d.Click("a.row.site")
		d.Await("#history")
		d.checkText("div.banner", text)
		d.checkCount("img", 0)
	}
}

// checkRefresh lets the source fail and recover, and touches nothing.
func (d dashboardTab) checkRefresh() {
	var stopped atomic.Bool
	d.serve(func(_ context.Context, q period.Query) (period.View, error) {
		if stopped.Load() {
			return period.View{}, errors.New("kelp is not running")
		}
		return periodtest.Healthy(q, 3), nil
	})
	d.awaitTitle("All is well")
	d.KeepScreenshot("healthy")
	stopped.Store(true)
	d.checkText("div.stale", "Not updated since", "kelp is not running")
	d.checkCount(".banner[data-tone=ready]", 0)
	d.KeepScreenshot("stale")
	stopped.Store(false)
	d.Await("main:not(:has(.stale))")
}

func madeUpHistory(view func(period.Query) period.View) display.Source {
	return func(_ context.Context, q period.Query) (period.View, error) { return view(q), nil }
}

func (d dashboardTab) serve(source display.Source) {
	server, err := dashboard.Listen(0, source)
	if err != nil {
		d.t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(d.t.Context()); err != nil {
			d.t.Error(err)
		}
	})
	d.t.Cleanup(serving.Wait)
	d.Open(server.URL())
}

func (d dashboardTab) save(source display.Source) {
	page, err := dashboard.Save(d.t.Context(), source)
	if err != nil {
		d.t.Fatal(err)
	}
	d.openFile(page)
}

func (d dashboardTab) openFile(page []byte) {
	path := filepath.Join(d.t.TempDir(), "cluster.html")
	if err := os.WriteFile(path, page, 0o600); err != nil {
		d.t.Fatal(err)
	}
	d.Open("file://" + path)
}

func (d dashboardTab) awaitTitle(title string) {
	d.t.Helper()
	d.Await(fmt.Sprintf("//h1[.=%q]", title))
}

func (d dashboardTab) checkText(selector string, parts ...string) {
	d.t.Helper()
	text := d.Text(":root " + selector) // a bare word would also be found in the script
	for _, part := range parts {
		if !strings.Contains(text, part) {
			d.t.Errorf("%s lacks %q:\n%s", selector, part, text)
		}
	}
}

func (d dashboardTab) checkCount(selector string, want int) {
	d.t.Helper()
	if got := d.Number(fmt.Sprintf("document.querySelectorAll(%q).length", selector)); got != want {
		d.t.Errorf("the page has %d of %s, want %d", got, selector, want)
	}
}

func (d dashboardTab) checkPhone(screenshot string) {
	d.t.Helper()
	d.Resize(360, 740)
	if wide := d.Number(`[...document.querySelectorAll("html, .card")].filter(e => e.scrollWidth > e.clientWidth).length`); wide > 0 {
		d.t.Errorf("%d parts of the page are too wide for a phone", wide)
	}
	d.KeepScreenshot(screenshot)
	d.Resize(1280, 1024)
}
