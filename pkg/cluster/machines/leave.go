package machines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/voters"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// removalTimeout is how long the removal of an etcd member may take. The cluster may have to elect
// another leader first.
const removalTimeout = 2 * time.Minute

// Leave removes this server from its cluster. It returns an error if etcd would lose its majority.
// Leave records a request in etcd. The other servers remove the member and the Node, also if Leave
// is interrupted. With keepNode they keep the Node, for the machine as an agent.
func Leave(ctx context.Context, cfg config.Config, keepNode bool) error {
	switch datastore.Kind(cfg) {
	case config.DatastoreExternal:
		if keepNode {
			return errors.New("not possible with an external datastore: stop kelp on this server, then run on another one: kelp node evict " + cfg.Node.Name)
		}
		return errors.New("not needed with an external datastore: stop kelp on this server, then run on another one: kelp kubectl delete node " + cfg.Node.Name)
	case config.DatastoreSQLite:
		return errOnlyServer
	}
	ds := datastore.New(cfg)
	members, err := ds.ObserveMembers(ctx)
	if err != nil {
		return fmt.Errorf("leave cluster: %w", err)
	}
	own, err := removable(members, cfg.Node.Name)
	if err != nil {
		return err
	}
	request := voters.RequestRemoval
	if keepNode {
		request = voters.RequestDemotion
	}
	return requestAndAwait(ctx, ds, members, own, request)
}

var errOnlyServer = errors.New("this is the only server of its cluster")

// removable returns the member of a server if etcd keeps its majority without it.
func removable(members []voters.Member, name string) (voters.Member, error) {
	i := slices.IndexFunc(members, func(m voters.Member) bool { return m.Name == name })
	switch {
	case i < 0:
		return voters.Member{}, fmt.Errorf("%s is not an etcd member: it has left already or never joined", name)
	case len(members) == 1:
		return voters.Member{}, errOnlyServer
	case !voters.CanRemove(members, members[i]):
		return voters.Member{}, fmt.Errorf("without %s etcd would lose its majority: start the unreachable servers that kelp etcd members shows, or wait until learners are voters, and retry", name)
	}
	return members[i], nil
}

// requestAndAwait records the request to remove a member, and waits until the others have done so.
func requestAndAwait(ctx context.Context, ds *datastore.Datastore, members []voters.Member, own voters.Member, request func(context.Context, clientv3.KV, voters.Member) error) error {
	local, err := ds.Client()
	if err != nil {
		return err
	}
	defer local.Close()
	client, err := ds.Client(remainingURLs(members, own)...)
	if err != nil {
		return err
	}
	defer client.Close()
	// An election can cut the connection, also after etcd has stored the request.
	unconfirmed := request(ctx, local, own)
	err = poll.Until(ctx, removalTimeout, func(ctx context.Context) error {
		err := checkRemoved(ctx, client, own)
		if err != nil && unconfirmed != nil {
			unconfirmed = request(ctx, local, own)
		}
		return err
	})
	switch {
	case err == nil:
		return nil
	case unconfirmed != nil:
		return unconfirmed
	}
	return fmt.Errorf("remove etcd member %s: not done yet, the other servers continue: %w", own.Name, err)
}

// remainingURLs returns the client URLs of the other voters. If there are none, it returns those of
// the learners, one of which replaces the member.
func remainingURLs(members []voters.Member, own voters.Member) []string {
	var voting, learning []string
	for _, m := range members {
		switch {
		case m.ID == own.ID:
		case m.Learner:
			learning = append(learning, m.URLs...)
		default:
			voting = append(voting, m.URLs...)
		}
	}
	if len(voting) == 0 {
		return learning
	}
	return voting
}

func checkRemoved(ctx context.Context, client *clientv3.Client, own voters.Member) error {
	list, err := client.MemberList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd members: %w", err)
	}
	for _, m := range list.Members {
		if m.ID == own.ID {
			return errors.New("the member still exists")
		}
	}
	return nil
}
