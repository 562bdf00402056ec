package telemetry

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestStaticFilesDoNotHideAHomePageThatNeverWorked(t *testing.T) {
	broken := story{repeated: []exchange{crowd(givenUp("/")), ok("/a.css"), ok("/b.png")}}
	if got := broken.play(t); !got.SiteFails() {
		t.Errorf("the site counts as working: %+v", got)
	}
	broken.repeated[0] = givenUp("/")
	if got := broken.play(t); got.SiteFails() || got.ShowsSuccess() {
		t.Errorf("one visitor must neither start nor end an alert: %+v", got)
	}
	broken.last = []exchange{ok("/")}
	if got := broken.play(t); !got.ShowsSuccess() {
		t.Errorf("the repair is not seen: %+v", got)
	}
}

func TestManyStaticFilesDoNotDisplaceAFailedHomePage(t *testing.T) {
	s := story{first: []exchange{{url: "/", status: 500}}, repeated: often(ok("/a.css"))}
	if got := s.play(t); !got.HomeFails || got.Failed != 1 || got.Status != 500 {
		t.Errorf("got %+v", got)
	}
}

func TestManyWorkingPagesOutweighAFailedHomePage(t *testing.T) {
	lateFile := exchange{url: "/a.css", sending: 2 * time.Minute, status: 200}
	s := story{first: []exchange{{url: "/", status: 500}}, repeated: often(page("/shop")), last: []exchange{lateFile}}
	if got := s.play(t); got.HomeFails || got.Failed > 0 {
		t.Errorf("got %+v", got)
	}
}

func TestSlowHomePageCanHang(t *testing.T) {
	for usual, want := range map[time.Duration]bool{3 * time.Second: true, 12 * time.Second: false} {
		s := story{first: []exchange{{url: "/", wait: usual, status: 200}}, repeated: []exchange{givenUp("/")}}
		if got := s.play(t); got.SiteFails() != want {
			t.Errorf("it took %s, and visitors leave after 10s: want failing %t, got %+v", usual, want, got)
		}
	}
}

func TestRejectionsInARowAreCounted(t *testing.T) {
	bad := exchange{url: "https://example.com/", status: 400}
	all := story{repeated: []exchange{moved("/", bad.url), bad, {url: "/favicon.ico", status: 404}}}
	if got := all.play(t); got != (routing.Outcomes{Rejected: routing.Rejections{Count: 20, Status: 400}}) {
		t.Errorf("want 20 rejections and no failure, got %+v", got)
	}
	for _, list := range [][]exchange{{ok("/"), bad}, {{url: "/", status: 401}}} {
		if got := (story{repeated: list}).play(t); got.Rejected.Count > 0 {
			t.Errorf("%+v: got %+v", list, got)
		}
	}
}
