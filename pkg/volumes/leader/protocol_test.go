package leader

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
)

func TestOldResticSendsDataWithHTTP1(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	w.provision("data", "agent", "orders")
	w.installRestic("agent", "0.14")
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.URL.Path, "/data/") && req.ProtoMajor != 1 {
			t.Errorf("restic uses %s", req.Proto)
		}
		next.ServeHTTP(res, req)
	})
	w.backUp("first", 1)
}
