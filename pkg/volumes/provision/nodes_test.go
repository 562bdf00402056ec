package provision

import (
	"context"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// asking returns nodes that are reached through servers with these handlers.
func asking(t *testing.T, handlers ...http.Handler) *nodes {
	t.Helper()
	config := &rest.Config{}
	var others []string
	for i, h := range handlers {
		s := httptest.NewTLSServer(h)
		t.Cleanup(s.Close)
		config.CAData = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
		if i == 0 {
			config.Host = s.URL
		} else {
			others = append(others, strings.TrimPrefix(s.URL, "https://"))
		}
	}
	return &nodes{client: clientOf(t, config, others...)}
}

func clientOf(t *testing.T, config *rest.Config, others ...string) *peer.Nodes {
	t.Helper()
	client, err := peer.NewNodes(config, func(context.Context) ([]string, error) { return others, nil })
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// answer returns a handler with a fixed response.
func answer(status int, text string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, text, status) })
}

func TestAllServersAreTriedToReachNode(t *testing.T) {
	t.Parallel()
	v, dir, _ := storage(t)
	mux := http.NewServeMux()
	mux.HandleFunc(ServerPath+"node-1/{volume}", func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = NodePath + r.PathValue("volume")
		v.ServeHTTP(w, r)
	})
	n := asking(t, answer(http.StatusNotFound, "no tunnel"), mux)
	path, err := n.create(t.Context(), "node-1", volumeName, creation{})
	if want := filepath.Join(dir, volumeName); err != nil || path != want || !exists(t, want) {
		t.Fatalf("created %q, %v, want %s", path, err, want)
	}
	write(t, filepath.Join(path, "file"))
	origin := volumedir.Origin{Claim: "shop/name-that-the-directory-lacks", Shape: volumedir.Shape{Class: "fast"}}
	if err := n.remove(t.Context(), "node-1", volumeName, "/elsewhere/"+volumeName, origin); err == nil || !strings.Contains(err.Error(), "not in the storage directory") {
		t.Errorf("removing a volume elsewhere: %v", err)
	}
	if err := n.remove(t.Context(), "node-1", volumeName, path, origin); err != nil || exists(t, path) {
		t.Errorf("remove: %v; the volume is there: %v", err, exists(t, path))
	}
	if trash, err := volumedir.At(filepath.Dir(path)).Trash().List(); len(trash) != 1 || trash[0].Claim != origin.Claim || trash[0].Shape.Class != "fast" {
		t.Errorf("the trash has %+v, %v", trash, err)
	}
	if err := n.remove(t.Context(), "node-2", volumeName, path, origin); !errors.Is(err, peer.ErrUnreachable) {
		t.Errorf("a node that no server reaches: %v", err)
	}
}

func TestStoppedServerMakesNodeUnreachable(t *testing.T) {
	t.Parallel()
	n := &nodes{client: clientOf(t, &rest.Config{Host: "https://127.0.0.1:1"})}
	if _, err := n.create(t.Context(), "node-1", volumeName, creation{}); !errors.Is(err, peer.ErrUnreachable) || !strings.Contains(err.Error(), "127.0.0.1:1") {
		t.Errorf("got %v", err)
	}
}

func TestPathWithoutVolumeNameIsRejected(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"", "/", "/etc", "relative/" + volumeName, "/storage/../etc/" + volumeName, "/storage/pvc-2_shop_data", "/storage/" + volumeName + "/.."} {
		lies := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(path)) })
		if got, err := asking(t, lies).create(t.Context(), "node-1", volumeName, creation{}); err == nil {
			t.Errorf("the path %q was accepted as %q", path, got)
		}
	}
}

func TestNoVolumeIsCreatedWhileDiskOfOthersIsMissing(t *testing.T) {
	t.Parallel()
	v, dir, _ := storage(t)
	n := asking(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = NodePath + filepath.Base(r.URL.Path)
		v.ServeHTTP(w, r)
	}))
	create(t, v)
	if err := os.Rename(dir, dir+".disk"); err != nil {
		t.Fatal(err)
	}
	next := strings.Replace(volumeName, "0123", "4567", 1)
	if _, err := n.create(t.Context(), "node-1", next, creation{others: true}); err == nil || !strings.Contains(err.Error(), "mount its disk") || exists(t, dir) {
		t.Errorf("with other volumes: %v", err)
	}
	if _, err := n.create(t.Context(), "node-1", next, creation{}); err != nil {
		t.Errorf("after the other volumes were deleted: %v", err)
	}
}

func TestCopyOfDeletedVolumeGoesToTrashOnlyWithAllItsData(t *testing.T) {
	t.Parallel()
	v, dir, _ := storage(t)
	former := filepath.Join(t.TempDir(), volumeName)
	current := filepath.Join(dir, volumeName)
	if err := errors.Join(os.MkdirAll(former, 0o777), os.MkdirAll(current, 0o777)); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(former, "file"))
	if err := v.Remove(t.Context(), volumeName, former, volumedir.Origin{}); !errors.As(err, new(volumedir.LeftBehindError)) {
		t.Errorf("with an incomplete copy: %v", err)
	}
	write(t, filepath.Join(current, "file"))
	if err := v.Remove(t.Context(), volumeName, former, volumedir.Origin{}); err != nil || exists(t, current) || !exists(t, former) {
		t.Errorf("with a complete copy: %v; it is there: %t, and the original: %t", err, exists(t, current), exists(t, former))
	}
}
