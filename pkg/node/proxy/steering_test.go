package proxy

import (
	"fmt"
	"strings"
	"testing"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	upstream "k8s.io/kubernetes/pkg/proxy"
)

// passedSlices stores the number of endpoints of each slice.
type passedSlices struct {
	upstream.Provider
	endpoints map[string]int
}

func (p passedSlices) OnEndpointSliceAdd(s *discoveryv1.EndpointSlice) {
	p.endpoints[s.Name] = len(s.Endpoints)
}
func (p passedSlices) OnEndpointSliceUpdate(_, s *discoveryv1.EndpointSlice) { p.OnEndpointSliceAdd(s) }
func (p passedSlices) OnEndpointSliceDelete(s *discoveryv1.EndpointSlice) {
	delete(p.endpoints, s.Name)
}

// sliceOf returns a slice for "SERVICE FAMILY PORT NODE". The endpoint on the node "unready" is not ready.
func sliceOf(text string) *discoveryv1.EndpointSlice {
	f := strings.Fields(text)
	return &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Name: text, Labels: map[string]string{discoveryv1.LabelServiceName: f[0]}},
		AddressType: discoveryv1.AddressType(f[1]), Ports: []discoveryv1.EndpointPort{{Name: &f[2], Port: new(int32(80))}},
		Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.42.0.2"}, NodeName: &f[3], Conditions: discoveryv1.EndpointConditions{Ready: new(f[3] != "unready")}}},
	}
}

func TestServiceKeepsItsLastEndpoints(t *testing.T) {
	t.Parallel()
	const lost = "web IPv4 http lost"
	for other, kept := range map[string]int{
		"web IPv4 http alive":   0,
		"web IPv4 http unready": 1,
		"web IPv4 http gone":    1,
		"web IPv4 admin alive":  1,
		"web IPv6 http alive":   1,
		"shop IPv4 http alive":  1,
	} {
		rules := passedSlices{endpoints: map[string]int{}}
		s := newSteering(rules)
		check := func(when string, want int) {
			if got := rules.endpoints[lost]; got != want || len(s.hidden()) != 1-want {
				t.Errorf("next to %q, %s: %d endpoints, want %d; hidden: %v", other, when, got, want, s.hidden())
			}
		}
		s.OnEndpointSliceAdd(sliceOf(lost))
		s.OnEndpointSliceAdd(sliceOf(other))
		s.setAvoided(sets.New("lost", "gone"))
		check("while the node is silent", kept)
		s.OnEndpointSliceDelete(sliceOf(other))
		check("without the other slice", 1)
		s.OnEndpointSliceAdd(sliceOf(other))
		check("with the other slice again", kept)
		s.setAvoided(nil)
		check("when the node is back", 1)
	}
}

func TestHiddenEndpointsCanBeProbed(t *testing.T) {
	t.Parallel()
	var p Proxy
	s := newSteering(passedSlices{endpoints: map[string]int{}})
	p.steering.Store(s)
	for _, node := range []string{"lost", "alive", "unready"} {
		s.OnEndpointSliceAdd(sliceOf("web IPv4 http " + node))
	}
	s.setAvoided(sets.New("lost"))
	for node, want := range map[string]string{"lost": "[{10.42.0.2:80 false}]", "unready": "[]", "empty": "[]"} {
		if got := fmt.Sprint(p.PodsOn(node)); got != want {
			t.Errorf("the endpoints on %s are %s, want %s", node, got, want)
		}
	}
}
