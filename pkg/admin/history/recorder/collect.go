package recorder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

const (
	// askTimeout limits the request to one machine, and measureTimeout those to all.
	askTimeout     = 8 * time.Second
	measureTimeout = 15 * time.Second
	// These limit the bytes from a machine.
	maxVisits   = 16 << 20
	maxSummary  = 4 << 20
	maxReadings = 512 << 10
)

// collect gathers the evidence that alerts use, and the figures. It asks for the requests of some minutes.
// A machine that gives no answer has a gap.
func (r *Recorder) collect(ctx context.Context, from, minute record.Minute) sample.Input {
	in := sample.Input{Result: r.Alerts.Collect(ctx), Minute: minute, From: from}
	c, err := objects.Connect(r.Config(), true)
	if err != nil || in.API.Fault() != "" { // the evidence has this error, too
		return in
	}
	in.Epoch, _ = fencing.Current(r.Config().Paths()) // kelp does not run without it
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { in.Visits, in.SilentShare = askGateways(ctx, c, in.Cluster, from, minute) })
	running.Go(func() { in.Usage = askKubelets(ctx, c, in.Cluster.Nodes) })
	running.Go(func() { in.Meters = r.askMeters(ctx, in.Machines) })
	running.Go(func() { r.measureLags(ctx, in.Volumes.List) })
	running.Wait()
	return in
}

func get(ctx context.Context, request *rest.Request, limit int64, into any) error {
	body, err := request.MaxRetries(0).Stream(ctx)
	if err != nil {
		return err
	}
	defer body.Close()
	return json.NewDecoder(io.LimitReader(body, limit)).Decode(into)
}

// askGateways also returns the share of the gateways that have not answered.
func askGateways(ctx context.Context, c objects.Client, cluster objects.Cluster,
	from, to record.Minute) (sample.Visits, float64) {
	all := sample.Visits{}
	if len(cluster.Websites) == 0 {
		return all, 0
	}
	var adding sync.Mutex
	answered := 0
	gateways := observe.ReadyGateways(cluster)
	fanout.Ask(ctx, gateways, askTimeout, func(ctx context.Context, p *corev1.Pod) (any, error) {
		request := c.Kube.CoreV1().RESTClient().Get().Namespace(p.Namespace).Resource("pods").Name(fmt.Sprintf("http:%s:%d", p.Name, routing.ManagementPort)).
			SubResource("proxy").Suffix(visits.Path).Param(visits.Parameter, fmt.Sprint(record.MinuteOf(time.Now())-from))
		var a visits.Answer
		if err := get(ctx, request, maxVisits, &a); err != nil {
			return nil, err // the requests of the others still count
		}
		if a.Now.IsZero() { // its lack of requests would count as a site that works
			return nil, errors.New("the gateway does not count requests")
		}
		adding.Lock()
		defer adding.Unlock()
		all.Add(a, time.Now())
		answered++
		return nil, nil
	})
	if answered == 0 {
		return nil, 1
	}
	maps.DeleteFunc(all, func(m record.Minute, _ map[string]*visits.Minute) bool { return m < from || m > to })
	return all, 1 - float64(answered)/float64(len(gateways))
}

// answersOf asks machines, and returns the answers by name.
func answersOf[A any](ctx context.Context, machines []string, ask func(context.Context, string, *A) error) map[string]A {
	found := map[string]A{}
	answers := fanout.Ask(ctx, machines, askTimeout, func(ctx context.Context, name string) (a A, err error) {
		err = ask(ctx, name, &a)
		return a, err
	})
	for _, a := range answers {
		if a.Err != nil {
			log.G(ctx).WithError(a.Err).WithField("node", a.Machine).Debug("failed to read figures for the history")
			continue
		}
		found[a.Machine] = a.Value
	}
	return found
}

func askKubelets(ctx context.Context, c objects.Client, nodes []corev1.Node) map[string]sample.Summary {
	var alive []string
	for i := range nodes {
		if nodefacts.HasHeartbeat(&nodes[i]) {
			alive = append(alive, nodes[i].Name)
		}
	}
	return answersOf(ctx, alive, func(ctx context.Context, node string, into *sample.Summary) error {
		request := c.Kube.CoreV1().RESTClient().Get().Resource("nodes").Name(node).SubResource("proxy").Suffix("stats/summary")
		return get(ctx, request.Param("only_cpu_and_memory", "true"), maxSummary, into)
	})
}

func (r *Recorder) askMeters(ctx context.Context, machines observe.Machines) map[string][]disks.Reading {
	servers, _ := observe.OtherServers(r.Config().Paths()) // then they gave no report either
	var responding []string
	for _, m := range machines.List {
		if m.Err == "" {
			responding = append(responding, m.Name)
		}
	}
	return answersOf(ctx, responding, func(ctx context.Context, name string, into *[]disks.Reading) error {
		if name == r.Config().Node.Name {
			*into = r.Meter.Read(ctx)
			return nil
		}
		if server, found := servers[name]; found {
			return server.Call(ctx, http.MethodGet, disks.MeterPath, nil, into)
		}
		response, err := r.Tunnels.Do(ctx, http.MethodGet, name, disks.MeterPath, "")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return json.NewDecoder(io.LimitReader(response.Body, maxReadings)).Decode(into) // the page of an error is no list
	})
}

func (r *Recorder) measureLags(ctx context.Context, list []volumelist.Status) {
	if !slices.ContainsFunc(list, func(s volumelist.Status) bool { return s.Standby != nil }) {
		return
	}
	cluster, err := volumes.Open(r.Config())
	if err != nil {
		return // the lags have a gap
	}
	defer cluster.Close()
	volumelist.For(cluster).MeasureLags(ctx, list)
}
