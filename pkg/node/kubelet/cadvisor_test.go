package kubelet

import (
	"errors"
	"maps"
	"testing"
	"time"

	"github.com/google/cadvisor/lib/model"
	"k8s.io/kubernetes/pkg/kubelet/cadvisor"
)

// cgroups is a cAdvisor that has taken samples at these times, in seconds, by name of the cgroup.
type cgroups struct {
	cadvisor.Interface
	now     time.Time
	samples map[string][]int
}

func (c *cgroups) ContainerInfoV2(name string, opts model.RequestOptions) (map[string]model.ContainerInfo, error) {
	names := maps.Clone(c.samples)
	if !opts.Recursive {
		names = map[string][]int{name: nil}
	}
	infos := map[string]model.ContainerInfo{}
	for name := range names {
		if name == "/ended" && !opts.Recursive {
			return nil, errors.New("unknown container")
		}
		if opts.MaxAge != nil {
			c.samples[name] = append(c.samples[name], int(c.now.Unix()))
		}
		var info model.ContainerInfo
		for _, at := range c.samples[name][max(len(c.samples[name])-opts.Count, 0):] {
			info.Stats = append(info.Stats, &model.ContainerStats{Timestamp: time.Unix(int64(at), 0)})
		}
		infos[name] = info
	}
	return infos, nil
}

func TestUsageHasTwoSamples(t *testing.T) {
	t.Parallel()
	c := &cgroups{now: time.Unix(100, 0), samples: map[string][]int{
		"/":        {90, 90}, // the kubelet measures the node twice at its start
		"/old":     {70, 85},
		"/started": {95},
		"/new":     {100},
		"/ended":   {95},
	}}
	s := &sampler{Interface: c, now: func() time.Time { return c.now }}
	infos, err := s.ContainerInfoV2("/", model.RequestOptions{Count: 2, Recursive: true})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][2]int64{}
	for name, info := range infos {
		got[name] = [2]int64{info.Stats[0].Timestamp.Unix(), info.Stats[len(info.Stats)-1].Timestamp.Unix()}
	}
	want := map[string][2]int64{"/": {90, 100}, "/old": {70, 85}, "/started": {95, 100}, "/ended": {95, 95}}
	if !maps.Equal(got, want) {
		t.Errorf("the first and last samples are %v, want %v", got, want)
	}

	// A cgroup that was requested by name is never omitted.
	if infos, err := s.ContainerInfoV2("/new", model.RequestOptions{Count: 2}); err != nil || len(infos) != 1 {
		t.Errorf("got %v, %v", infos, err)
	}
	if _, err := s.ContainerInfoV2("/", model.RequestOptions{Count: 1, Recursive: true}); err != nil || len(c.samples["/new"]) != 1 {
		t.Errorf("a request for one sample took another: %v, %v", c.samples, err)
	}
}
