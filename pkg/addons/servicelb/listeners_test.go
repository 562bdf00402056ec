package servicelb

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	corev1 "k8s.io/api/core/v1"
)

const tcp = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:0CEA 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1 0 100 0 0 10 0
   1: 00000000:0016 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 2 1 0 100 0 0 10 0
   2: 0100000A:1F90 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 3 1 0 100 0 0 10 0
   3: 0100000A:0016 0200000A:D431 01 00000000:00000000 00:00000000 00000000     0        0 4 1 0 100 0 0 10 0
`

const tcp6 = `  sl  local_address                         remote_address                        st tx_queue rx_queue
   0: 00000000000000000000000000000000:0050 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 5
   1: 00000000000000000000000001000000:0051 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 5
   2: 0000000000000000FFFF00000100007F:0052 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 5
   3: 0000000000000000FFFF00000100000A:0053 00000000000000000000000000000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 5
`

func TestListeningIgnoresConnectionsAndLoopback(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	udp := "garbage\n 0: x 0 07\n" + strings.Replace(tcp, "0016 00000000:0000 0A", "0035 00000000:0000 07", 1)
	lists := fstest.MapFS{"net/tcp": {Data: []byte(tcp)}, "net/tcp6": {Data: []byte(tcp6)}, "net/udp": {Data: []byte(udp)}}
	if err := os.CopyFS(proc, lists); err != nil {
		t.Fatal(err)
	}
	got, err := listeners(proc)
	want := []Port{{22, "TCP"}, {8080, "TCP"}, {80, "TCP"}, {83, "TCP"}, {53, "UDP"}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func TestListenersReportsOpenPorts(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"0.0.0.0:0": true, "127.0.0.1:0": false} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		w := httptest.NewRecorder()
		Listeners(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, NodePath, http.NoBody))
		var ports []Port
		if err := json.Unmarshal(w.Body.Bytes(), &ports); err != nil || w.Code != http.StatusOK {
			t.Fatalf("%d %s: %v", w.Code, w.Body, err)
		}
		port := Port{int32(l.Addr().(*net.TCPAddr).Port), corev1.ProtocolTCP}
		if got := slices.Contains(ports, port); got != want {
			t.Errorf("the report contains a listener on %s: %v, want %v", l.Addr(), got, want)
		}
	}
}
