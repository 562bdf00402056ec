package periodtest

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

const (
	mib = 1 << 20
	gib = 1 << 30
)

// Empty returns a view without records.
func Empty(q period.Query) period.View {
	v := period.View{Server: "server-1", To: cmp.Or(q.Until, time.Now()), Points: cmp.Or(q.Points, period.DefaultPoints)}
	v.From = cmp.Or(q.Since, v.To.Add(-24*time.Hour))
	v.StepSeconds = int(v.To.Sub(v.From).Seconds()) / v.Points
	v.Gaps = []period.Span{{From: v.From, To: v.To}}
	return v
}

// Healthy returns a view of three nodes and some sites, each with a workload and a claim. The first is in
// the namespace shop, which also has a Service.
func Healthy(q period.Query, sites int) period.View {
	v := Empty(q)
	v.Gaps = nil
	backup := v.To.Add(-2 * time.Hour)
	v.Now = &period.Now{Time: v.To, Well: true, Conclusion: "ready", Backups: period.Backups{Scheduled: true, LastSnapshot: backup}}
	v.Events = []period.Event{{Time: backup, Type: period.EventBackup, Severity: period.Info, Text: "saved a snapshot"}}
	m := maker{points: v.Points, random: rand.New(rand.NewPCG(1, 2))}
	namespaces := []string{"shop", "blog", "wiki"}
	for len(namespaces) < sites {
		namespaces = append(namespaces, fmt.Sprint("customer-", len(namespaces)))
	}
	for i, namespace := range namespaces[:sites] {
		size := int64(8 * gib / (i + 1))
		v.Sites = append(v.Sites, m.site(namespace))
		v.Workloads = append(v.Workloads, period.Workload{Thing: m.thing("Deployment/" + namespace + "/web"), Usage: m.usage(0.1, size/16), Restarts: m.flat(0)})
		v.Claims = append(v.Claims, period.Claim{
			Thing: m.thing(namespace + "/data"), Size: m.flat(float64(size)), Lag: m.wave(6), SizeBytes: size, Node: "server-1", LastBackup: backup,
		})
	}
	v.Services = []period.Service{{Thing: m.thing("Service/shop/broker"), Total: period.Uptime{Availability: new(100.0)}, Availability: m.flat(100)}}
	for i := range 3 {
		v.Nodes = append(v.Nodes, m.node(fmt.Sprint("server-", i+1), v.To))
	}
	return v
}

type maker struct {
	points int
	random *rand.Rand
}

func (m maker) flat(value float64) period.Series {
	return slices.Repeat(period.Series{value}, m.points)
}

func (m maker) wave(mean float64) period.Series {
	series := m.flat(mean)
	phase := 6 * m.random.Float64()
	for i := range series {
		series[i] *= 0.9 + 0.2*m.random.Float64() + 0.25*math.Sin(phase+7*float64(i)/float64(m.points))
	}
	return series
}

func (m maker) thing(name string) period.Thing {
	return period.Thing{Name: name, State: period.Ready, States: slices.Repeat([]period.State{period.Ready}, m.points)}
}

func (m maker) usage(cpu float64, memory int64) period.Usage {
	return period.Usage{CPU: m.wave(cpu), Memory: m.wave(float64(memory)), MeanCPU: cpu, MeanMemory: memory, PeakMemory: memory * 4 / 3}
}

func (m maker) site(namespace string) period.Site {
	return period.Site{
		Thing: m.thing("Ingress/" + namespace + "/web"), Hosts: []string{namespace + ".example.com"},
		Total:        period.SiteTotals{Availability: new(100.0), Requests: int64(400 * m.points), Median: 45, P95: 180},
		Availability: m.flat(100), Requests: m.wave(400), Failures: m.flat(0), Median: m.wave(45), P95: m.wave(180),
	}
}

func (m maker) node(name string, now time.Time) period.Node {
	disk := period.Disk{Dir: "/var/lib/kelp", Used: m.flat(20 * gib), UsedBytes: 20 * gib, SizeBytes: 40 * gib, Counted: now}
	disk.Contents = []period.Share{
		{Name: "volumes", Bytes: 12 * gib, Largest: []period.Share{{Name: "shop/data", Bytes: 8 * gib}, {Name: "blog/data", Bytes: 4 * gib}}},
		{Name: "images", Bytes: 5 * gib},
		{Name: "logs", Bytes: 900 * mib, Largest: []period.Share{{Name: "Deployment/shop/web", Bytes: 4096}}},
	}
	return period.Node{Thing: m.thing(name), Usage: m.usage(0.6, 2*gib), Version: "v1.37.3", Cores: 2, MemoryBytes: 4 * gib, Disks: []period.Disk{disk}}
}
