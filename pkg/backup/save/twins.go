package save

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// Twinned is the result of a snapshot that a person has asked for.
type Twinned struct {
	store.Entry
	// Twins are the same snapshot on other servers.
	Twins []store.Entry
	// Failed says why the snapshot is on fewer machines than it should be, or is nil.
	Failed error
}

// Asked saves a snapshot that a person has asked for. Without a bucket or directory, both servers that keep the
// snapshots get it. A further server saves its own file, too, but no third copy of the volumes.
func Asked(ctx context.Context, from Source, r Request) (Twinned, error) {
	servers, _ := peersOf(ctx, from) // without a quorum or the API, the data of this server must still be saved
	if len(servers) == 0 {
		e, err := Live(ctx, from, r)
		return Twinned{Entry: e}, err
	}
	defer r.begin(ctx, from)()
	twin := r
	twin.original = store.ObjectName(r.fileName(from))
	var result Twinned
	result.Twins, result.Failed = saveTwins(servers, from.Node, func(s server) (store.Entry, error) { return saveOn(ctx, from, s, twin) })
	for _, e := range result.Twins {
		r.twins = append(r.twins, e.Node)
	}
	isKeeper := slices.ContainsFunc(keepersOf(servers), func(s server) bool { return s.name == from.Node })
	complete := slices.IndexFunc(result.Twins, func(e store.Entry) bool { return e.Volumes != nil && !e.LacksVolumes() && e.Volumes.NoRoom == 0 })
	if !isKeeper && complete >= 0 {
		r.Volumes, r.volumes = false, result.Twins[complete].Volumes
	}
	var err error
	result.Entry, err = Live(ctx, from, r)
	return result, err
}

// saveTwins calls save for each keeper except this server. The next server takes the place of one that fails, and is
// marked as down in the list.
func saveTwins(servers []server, own string, save func(server) (store.Entry, error)) (twins []store.Entry, failed error) {
	wanted := len(keepersOf(servers))
	done := map[string]bool{own: true}
	for {
		keepers := keepersOf(servers)
		i := slices.IndexFunc(keepers, func(s server) bool { return !done[s.name] })
		if i < 0 && len(keepers) == wanted {
			return twins, nil
		}
		if i < 0 {
			return twins, failed
		}
		done[keepers[i].name] = true
		e, err := save(keepers[i])
		if err != nil {
			failed = errors.Join(failed, err)
			markDown(servers, keepers[i].name)
			continue
		}
		twins = append(twins, e)
	}
}

// saveOn has another server save a snapshot, and waits for it.
func saveOn(ctx context.Context, from Source, s server, r Request) (e store.Entry, err error) {
	err = withServer(from, s, func(client peer.Client) error {
		e, err = sendOrder(ctx, client, r)
		return err
	})
	if err != nil {
		return e, fmt.Errorf("save snapshot on server %s: %w", s.name, err)
	}
	return e, nil
}

func sendOrder(ctx context.Context, client peer.Client, r Request) (store.Entry, error) {
	o := order{
		ID: rand.Text(), Name: r.Name, Reason: r.Reason, Started: r.started, Original: r.original,
		Volumes: r.Volumes, VolumesTimeout: r.volumesTimeout,
	}
	for shown := ""; ; o.Repeated = true {
		var state orderState
		if err := call(ctx, client, http.MethodPost, o, &state); err != nil {
			return store.Entry{}, err
		}
		switch {
		case state.Error != "":
			return store.Entry{}, errors.New(state.Error)
		case state.Done:
			return state.Entry, nil
		case state.Progress != shown:
			shown = state.Progress
			r.Progress.Step(shown)
		}
	}
}

func call(ctx context.Context, client peer.Client, method string, o order, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, 2*quorumTimeout)
	defer cancel()
	return client.Call(ctx, method, OrdersPath, o, answer)
}

func withServer(from Source, s server, use func(peer.Client) error) error {
	rest, err := kubeclient.Config(from.kubeconfig())
	if err != nil {
		return err
	}
	client, err := peer.ForConfig(rest)
	if err != nil {
		return err
	}
	defer utilnet.CloseIdleConnectionsFor(client.HTTP.Transport) // the next snapshot is hours away
	return use(client.At(s.api))
}

// DeleteTwins deletes the copies that other servers have of a snapshot of this server. It returns an error for each
// server that still has one.
func DeleteTwins(ctx context.Context, from Source, e store.Entry) error {
	servers, err := serversOf(ctx, from)
	if err != nil {
		return fmt.Errorf("delete the copy on server %s: %w", strings.Join(e.Twins, " and "), err)
	}
	var failed []error
	for _, s := range servers {
		if !slices.Contains(e.Twins, s.name) {
			continue
		}
		err := withServer(from, s, func(client peer.Client) error {
			return call(ctx, client, http.MethodDelete, order{Original: store.ObjectName(e.Name)}, nil)
		})
		if err != nil {
			failed = append(failed, fmt.Errorf("delete the copy on server %s: %w", s.name, err))
		}
	}
	return errors.Join(failed...)
}
