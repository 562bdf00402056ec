package apiserver

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
)

func TestRequestsWaitUntilRolesAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		factory := informers.NewSharedInformerFactory(fake.NewClientset(), 0)
		t.Cleanup(factory.Shutdown)
		served := make(chan struct{}, 3)
		handler := awaitRoles(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served <- struct{}{} }), factory, "own")
		request := func(token string) {
			r := httptest.NewRequest(http.MethodGet, "/api", nil)
			r.Header.Set("Authorization", "Bearer "+token)
			handler.ServeHTTP(httptest.NewRecorder(), r)
		}
		check := func(step string, want int) {
			synctest.Wait()
			if len(served) != want {
				t.Errorf("%s: %d requests were served, want %d", step, len(served), want)
			}
		}

		request("user")
		check("after the timeout", 1)
		go request("own")
		check("loopback", 2)
		go request("user")
		check("before the roles are read", 2)
		factory.Start(t.Context().Done())
		check("after they are read", 3)
	})
}
