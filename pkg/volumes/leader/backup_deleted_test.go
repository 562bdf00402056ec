package leader

import (
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestSetDoesNotLackClaimThatIsDeletedMeanwhile(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("a", "agent", "stays")
	deleted := w.provision("b", "agent", "is deleted")
	must(t, os.RemoveAll(w.provision("c", "agent", "is lost")))
	deleteOnce := sync.OnceFunc(func() { w.deleteClaim("b", deleted) })
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		deleteOnce()
		next.ServeHTTP(res, req)
	})
	if set := w.backUp("set", 1); len(set.Lacking) != 1 || set.Lacking[0].Claim != "shop/c" {
		t.Errorf("the set lacks %+v, want only shop/c", set.Lacking)
	}
}
