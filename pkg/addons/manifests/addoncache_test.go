package manifests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// addonServer is the API for Addons. Its watches deliver each event after a delay.
type addonServer struct {
	dynamic.ResourceInterface
	delay time.Duration
	fails error // is returned after a write has had its effect

	mu             sync.Mutex
	hashes         map[string]string // of the Addons, by name
	events         []watch.Event     // the resource version of the first one is 1
	lists, watches int
	expired        int // watches up to this number have ended
}

// newAddonServer returns a server with Addons, and a client for it.
func newAddonServer(t *testing.T, addons int) (*addonServer, *client) {
	s := &addonServer{delay: time.Millisecond, hashes: map[string]string{}}
	for i := range addons {
		s.set(fmt.Sprint("addon-", i), "first")
	}
	c := &client{cache: newAddonCache(s)}
	t.Cleanup(c.cache.close)
	return s, c
}

// set writes an Addon, or deletes it if the hash is empty.
func (s *addonServer) set(name, hash string) *unstructured.Unstructured {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, kind := addonWithHash(name, hash), watch.Modified
	if s.hashes[name] = hash; hash == "" {
		delete(s.hashes, name)
		kind = watch.Deleted
	}
	o.SetResourceVersion(strconv.Itoa(len(s.events) + 1))
	s.events = append(s.events, watch.Event{Type: kind, Object: o})
	return o
}

func (s *addonServer) Apply(_ context.Context, name string, _ *unstructured.Unstructured, _ metav1.ApplyOptions, _ ...string) (*unstructured.Unstructured, error) {
	return s.set(name, "without status"), s.fails
}

func (s *addonServer) ApplyStatus(_ context.Context, name string, o *unstructured.Unstructured, _ metav1.ApplyOptions) (*unstructured.Unstructured, error) {
	a, err := addonFrom(o)
	return s.set(name, a.Hash), err
}

func (s *addonServer) Patch(_ context.Context, name string, _ types.PatchType, _ []byte, _ metav1.PatchOptions, _ ...string) (*unstructured.Unstructured, error) {
	if s.hashes[name] == "" {
		return nil, apierrors.NewNotFound(apis.Addons.GroupResource(), name)
	}
	return s.set(name, s.hashes[name]), s.fails
}

func (s *addonServer) Delete(_ context.Context, name string, _ metav1.DeleteOptions, _ ...string) error {
	if s.hashes[name] == "" {
		return apierrors.NewNotFound(apis.Addons.GroupResource(), name)
	}
	s.set(name, "")
	return s.fails
}

func (s *addonServer) List(context.Context, metav1.ListOptions) (*unstructured.UnstructuredList, error) {
	s.lists++
	list := &unstructured.UnstructuredList{}
	list.SetResourceVersion(strconv.Itoa(len(s.events)))
	for name, hash := range s.hashes {
		list.Items = append(list.Items, *addonWithHash(name, hash))
	}
	return list, nil
}

func (s *addonServer) Watch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
	next, err := strconv.Atoi(o.ResourceVersion)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watches++
	number, events := s.watches, make(chan watch.Event)
	w := watch.NewProxyWatcher(events)
	go func() {
		defer close(events)
		for poll.Pause(ctx, s.delay); ctx.Err() == nil; poll.Pause(ctx, s.delay) {
			s.mu.Lock()
			pending, expired := s.events[next:], number <= s.expired
			s.mu.Unlock()
			if expired {
				return
			}
			if len(pending) > 0 {
				select {
				case events <- pending[0]:
					next++
				case <-w.StopChan():
					return
				}
			}
		}
	}()
	return w, err
}

func hashesOf(addons map[string]Addon) map[string]string {
	hashes := map[string]string{}
	for name, a := range addons {
		hashes[name] = a.Hash
	}
	return hashes
}

func TestOnlyFewAddonsAreListedForEachChange(t *testing.T) {
	t.Parallel()
	for addons, want := range map[int][2]int{12: {15, 0}, 1000: {1, 1}} {
		synctest.Test(t, func(t *testing.T) {
			s, c := newAddonServer(t, addons)
			for i := range 5 {
				_, err := c.addons(t.Context())
				must(t, err)
				must(t, c.saveAddon(t.Context(), Addon{Name: "web", Hash: fmt.Sprint(i)}))
				_, err = c.addonsForPruning(t.Context(), "web")
				must(t, err)
				must(t, c.deleteAddon(t.Context(), "web"))
				_, err = c.addons(t.Context())
				must(t, err)
			}
			c.cache.close()
			if got := [2]int{s.lists, s.watches}; got != want {
				t.Errorf("with %d addons, five changes need %v lists and watches, want %v", addons, got, want)
			}
		})
	}
}

// A pass must see its own writes, and pruning those of other servers, however late the watch is.
func TestWatchedAddonsEqualListedOnes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			s, c := newAddonServer(t, watchFrom)
			s.delay = []time.Duration{time.Millisecond, watchPatience / 3, 2 * watchPatience}[seed%3]
			for step := range 150 {
				own, other, hash := fmt.Sprint("own-", random.IntN(3)), fmt.Sprint("other-", random.IntN(3)), fmt.Sprint(step)
				if s.fails = nil; random.IntN(15) == 0 {
					s.fails = errors.New("timeout")
				}
				var addons map[string]Addon
				var err error
				want := maps.Clone(s.hashes)
				switch random.IntN(12) {
				case 0, 1, 2:
					_ = c.saveAddon(t.Context(), Addon{Name: own, Hash: hash})
				case 3, 4:
					_ = c.deleteAddon(t.Context(), own)
				case 5, 6:
					s.set(other, []string{hash, ""}[random.IntN(2)])
				case 7:
					s.mu.Lock()
					s.expired = s.watches
					s.mu.Unlock()
				case 8, 9:
					addons, err = c.addons(t.Context())
					maps.DeleteFunc(addons, func(name string, _ Addon) bool { return name[:3] == "oth" })
					maps.DeleteFunc(want, func(name, _ string) bool { return name[:3] == "oth" })
				default:
					addons, err = c.addonsForPruning(t.Context(), own)
				}
				must(t, err)
				if got := hashesOf(addons); addons != nil && !maps.Equal(want, got) {
					t.Fatalf("seed %d, step %d (-stored +read):\n%s", seed, step, cmp.Diff(want, got))
				}
			}
		})
	}
}

func addonWithHash(name, hash string) *unstructured.Unstructured {
	o, _ := Addon{Name: name, Hash: hash}.object(true) // TestAddonIsAppliedWithAllFields checks the error
	return o
}
