package workloads

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
)

func TestRefusalOfAProxyIsNotBlamedOnTheRegistry(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusUnauthorized, http.StatusForbidden, http.StatusProxyAuthRequired, http.StatusBadGateway} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		client := http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(&url.URL{Scheme: "http", Host: proxy.Listener.Addr().String()})}}
		response, err := client.Head("https://registry.example.test/v2/shop/manifests/1")
		proxy.Close()
		if err == nil {
			response.Body.Close()
			t.Fatalf("the proxy has not refused with status %d", status)
		}
		if got := causeOf("failed to do request: " + err.Error()); !strings.Contains(got, "the HTTP proxy") {
			t.Errorf("status %d: got %q", status, got)
		}
	}
	for _, message := range []string{
		`Head "https://registry.example.test/v2/shop/manifests/1": EOF`,
		"unexpected status from HEAD request to https://registry.example.test/v2/shop/manifests/1: 401 Unauthorized",
	} {
		if got := causeOf(message); strings.Contains(got, "the HTTP proxy") {
			t.Errorf("got %q", got)
		}
	}
}

func TestImageThatOnlyTheMirrorsLackIsNotCalledMissingInTheRegistry(t *testing.T) {
	t.Parallel()
	got := causeOf("shop:1: not found; only the mirrors of example.test were asked, because of containerd.disableDefaultEndpoint")
	if !strings.Contains(got, "does not exist in the mirrors") {
		t.Errorf("got %q", got)
	}
}

func TestMistypedTagOfAnImportedImageNamesTheOtherTags(t *testing.T) {
	t.Parallel()
	var e observe.Evidence
	e.Images.List = []imagestore.Status{{Name: "docker.io/library/shop:1.4"}, {Name: "docker.io/library/shop:1.5"}, {Name: "docker.io/library/wiki:2"}}
	for image, want := range map[string]string{
		"shop:1.55":   "check the tag: kelp image list lacks this tag, but has shop:1.4, shop:1.5",
		"shop:1.5":    "",
		"shopping:1":  "",
		"Not A Name!": "",

		"shop@sha256:" + strings.Repeat("a", 64): "",
	} {
		if got := strings.Join(adviseImportedTags(e, image), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", image, got, want)
		}
	}
}

// causeOf returns the cause of a pull that has failed with a message.
func causeOf(message string) string {
	status := corev1.ContainerStatus{Image: "shop:1", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Message: message}}}
	cause, _ := pullCause(observe.Evidence{}, &corev1.Pod{}, status)
	return cause
}
