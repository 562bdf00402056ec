package objects

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

// The server sends one warning on each page, and has no preemptions.
func TestEventsOfLaterPagesAreRead(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var list corev1.EventList
		if page := r.URL.Query().Get("continue"); r.URL.Query().Get("fieldSelector") == "type=Warning" {
			list.Items = []corev1.Event{{Reason: "page" + page}}
			list.Continue = map[string]string{"": "2", "2": "3"}[page]
		}
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(list); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	client, err := For(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	var found Cluster
	if err := listEvents(request{t.Context(), client, &found}); err != nil || len(found.Events) != 3 || found.Events[2].Reason != "page3" {
		t.Errorf("got %v and the error %v", found.Events, err)
	}
	var some []corev1.Event
	err = listInto(t.Context(), &some, client.Kube.CoreV1().Events(""), metav1.ListOptions{FieldSelector: "type=Warning", Limit: 1}, 2)
	if err == nil || err.Error() != "only the first 2 were read" {
		t.Errorf("beyond the limit, got the error %v", err)
	}
}
