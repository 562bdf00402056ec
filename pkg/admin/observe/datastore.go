package observe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

const (
	// readCount is the number of test reads.
	readCount = 5
	// ReadLimit limits the observation. It is enough for two reads that time out.
	ReadLimit = 4200 * time.Millisecond
)

// ObserveDatastore reads from the datastore without the API server.
func ObserveDatastore(ctx context.Context, cfg config.Config) Datastore {
	d := Datastore{Kind: datastore.Kind(cfg)}
	if d.Kind == config.DatastoreSQLite {
		if _, err := os.Stat(cfg.Paths().KineSocket); err != nil {
			d.Err = "kelp is stopped or still starting"
			return d
		}
		if info, err := os.Stat(cfg.Paths().SQLiteFile); err == nil {
			d.Size = info.Size()
		}
	}
	client, err := datastore.New(cfg).Client()
	if err != nil {
		d.Err = err.Error()
		return d
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, ReadLimit)
	defer cancel()
	var (
		running              sync.WaitGroup
		readsErr, membersErr error
	)
	running.Go(func() {
		d.Reads, readsErr = measureReads(ctx, func(ctx context.Context) error { return datastore.Probe(ctx, client) })
	})
	if d.Kind == config.DatastoreEtcd {
		running.Go(func() { membersErr = d.observeEtcd(ctx, cfg, client) })
	}
	running.Wait()
	switch {
	case readsErr != nil:
		d.Err = readsErr.Error()
	case membersErr != nil && !errors.Is(membersErr, context.DeadlineExceeded): // after a slow moment
		d.Err = membersErr.Error()
	}
	return d
}

// measureReads returns the durations of reads. It returns an error if none succeeds. A read that
// times out before others succeed is a slow one.
func measureReads(ctx context.Context, read func(context.Context) error) (reads []time.Duration, err error) {
	succeeded := false
	for len(reads) < readCount && ctx.Err() == nil {
		start := time.Now()
		failure := read(ctx)
		took := time.Since(start)
		switch {
		case failure == nil:
			succeeded = true
		case took < SlowRead: // it was rejected, so another attempt has the same result
			return reads, failure
		default:
			err = failure
		}
		reads = append(reads, took)
	}
	if succeeded {
		return reads, nil
	}
	return reads, err
}

// observeEtcd reads the members, alarms and metrics. It returns an error if the members cannot be
// listed.
func (d *Datastore) observeEtcd(ctx context.Context, cfg config.Config, client *clientv3.Client) error {
	members, membersErr := voters.Observe(ctx, client)
	d.setMembers(members)
	for _, m := range members {
		d.Size = max(d.Size, m.DBSize)
	}
	metrics, err := readMetrics(ctx, datastore.EtcdInputs(cfg, cfg.Paths()).HTTPSocket)
	if err != nil {
		return membersErr // kelp is not running, which another finding says
	}
	d.Fsync = metrics.quantile("etcd_disk_wal_fsync_duration_seconds", 0.99)
	d.Commit = metrics.quantile("etcd_disk_backend_commit_duration_seconds", 0.99)
	d.RoundTrip = metrics.quantile("etcd_network_peer_round_trip_time_seconds", 0.5)
	for _, m := range metrics["etcd_server_has_leader"].GetMetric() {
		d.NoLeader = m.GetGauge().GetValue() == 0
	}
	for _, m := range metrics["etcd_server_leader_changes_seen_total"].GetMetric() {
		d.LeaderChanges = int(m.GetCounter().GetValue())
	}
	return membersErr
}

// setMembers sets the members of etcd, and the alarms that they know.
func (d *Datastore) setMembers(members []voters.Member) {
	d.Members = members
	for _, m := range members {
		d.Alarms = append(d.Alarms, m.Alarms...)
	}
	slices.Sort(d.Alarms)
	d.Alarms = slices.Compact(d.Alarms)
}

// samples contains metrics by their names.
type samples map[string]*dto.MetricFamily

// readMetrics reads the metrics that etcd serves on a unix socket.
func readMetrics(ctx context.Context, socket string) (samples, error) {
	resp, err := peer.ForSocket(socket).Open(ctx, http.MethodGet, "/metrics", nil)
	if err != nil {
		return nil, fmt.Errorf("read etcd metrics: %w", err)
	}
	defer resp.Body.Close()
	return parseMetrics(resp.Body)
}

func parseMetrics(r io.Reader) (samples, error) {
	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(r)
}

// quantile returns the upper bound of the bucket that contains the quantile of a histogram in
// seconds, over all labels. It returns 0 for an empty histogram, and the highest finite bound if
// the quantile exceeds it.
func (m samples) quantile(name string, q float64) time.Duration {
	buckets, total := map[float64]float64{}, 0.0
	for _, series := range m[name].GetMetric() {
		total += float64(series.GetHistogram().GetSampleCount())
		for _, b := range series.GetHistogram().GetBucket() {
			buckets[b.GetUpperBound()] += float64(b.GetCumulativeCount())
		}
	}
	delete(buckets, math.Inf(1))
	if total == 0 {
		return 0
	}
	result, highest := math.Inf(1), 0.0
	for bound, count := range buckets {
		highest = max(highest, bound)
		if count >= q*total {
			result = min(result, bound)
		}
	}
	return time.Duration(min(result, highest) * float64(time.Second))
}

// SlowRead is the heartbeat interval of etcd. A read normally takes a millisecond.
const SlowRead = 100 * time.Millisecond

// Slowest returns the longest duration, or 0 for an empty list.
func Slowest(list []time.Duration) time.Duration {
	if len(list) == 0 {
		return 0
	}
	return slices.Max(list)
}

// observeMembers returns the kind of the datastore, and the members and alarms if it is etcd.
func observeMembers(ctx context.Context, cfg config.Config) Datastore {
	d := Datastore{Kind: datastore.Kind(cfg)}
	if d.Kind != config.DatastoreEtcd {
		return d
	}
	client, err := datastore.New(cfg).Client()
	if err != nil {
		d.Err = err.Error()
		return d
	}
	defer client.Close()
	members, err := voters.Observe(ctx, client)
	if err != nil {
		d.Err = err.Error()
	}
	d.setMembers(members)
	return d
}
