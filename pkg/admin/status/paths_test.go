package status

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/node/paths"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

func TestWaitNeedsPathsOnlyIfKelpTriesThem(t *testing.T) {
	t.Parallel()
	socket, mux := filepath.Join(t.TempDir(), "s"), http.NewServeMux()
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: mux}}
	server.Start()
	defer server.Close()
	serve := func(route string, value any) {
		mux.HandleFunc(route, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(value) })
	}
	serve("/status", localapi.Status{Ready: true})
	if st, err := Wait(t.Context(), socket, 0); err != nil || !st.Ready {
		t.Errorf("without the route: %+v, %v", st, err)
	}
	serve(paths.Route, paths.Report{NotReady: true, Results: []paths.Result{{To: "DNS", State: paths.Waiting}}})
	if st, err := Wait(t.Context(), socket, 0); err != nil || st.Ready || st.Problems[0].Object != "DNS" {
		t.Errorf("without DNS: %+v, %v", st, err)
	}
}
