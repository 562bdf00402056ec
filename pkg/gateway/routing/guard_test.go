package routing

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestPodsOfFormat2RejectWhatTheyCannotCheck(t *testing.T) {
	t.Parallel()
	to := []Backend{{Service: "web"}}
	route := Route{Rules: []Rule{
		{Backends: to, Steps: []Step{{Optional: true, ResponseHeaders: []HeaderEdit{{Name: "A", Value: "b"}}}}},
		{Backends: to, Steps: []Step{{ForwardAuth: &ForwardAuth{Origin: "http://auth"}}}},
		{Backends: to, Matches: []Match{{Conditions: []RequestCondition{{Sources: []string{"192.0.2.0/24"}}}}}},
	}}
	text, err := json.Marshal(route.Guarded())
	if err != nil {
		t.Fatal(err)
	}
	var old struct {
		Rules []struct {
			Backends []Backend
			Status   int
		}
	}
	var now Route
	if json.Unmarshal(text, &old) != nil || json.Unmarshal(text, &now) != nil {
		t.Fatalf("invalid document %s", text)
	}
	for i, want := range []int{0, 503, 503} {
		if got := old.Rules[i]; got.Status != want || (len(got.Backends) > 0) != (want == 0) {
			t.Errorf("a pod of format 2 reads rule %d as %+v", i, got)
		}
	}
	if now.Unguard(); !reflect.DeepEqual(now, route) {
		t.Errorf("a new pod reads %+v", now)
	}
}
