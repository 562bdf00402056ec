//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// abandonedLease gives the leader lease to a server that does not exist. The others wait for an hour.
const abandonedLease = `{"spec": {"holderIdentity": "gone", "leaseDurationSeconds": 3600, "renewTime": "2020-01-01T00:00:00.000000Z"}}`

// checkDoctorOnServers causes a slow network between servers, a leader lease that cannot be
// renewed, an agent that hangs, and many leader changes. No process restarts. etcd measures the
// network twice a minute.
func checkDoctorOnServers(t *testing.T, one, two, three, agent *scenario.Server) {
	fast, err := two.Delay(t.Context(), 80*time.Millisecond, one.Address+":2380", three.Address+":2380")
	if err != nil {
		t.Fatal(err)
	}
	two.MustShell(t, "systemctl restart kelp") // only new connections are slow
	t.Run("leader lease and agent", func(t *testing.T) { checkDoctorOnHangs(t, one, agent) })
	two.AwaitDiagnosis(t, 3*scenario.Soon, "warning", "datastore: the datastore is slow: a read takes ", "the network between servers is slow: a round trip takes ", "kelp check")
	if err := fast(t.Context()); err != nil {
		t.Fatal(err)
	}
	two.MustShell(t, "systemctl restart kelp")
	two.AwaitNoProblem(t, scenario.Ready, "datastore", "warning") // other tests may slow down the disk
	one.AwaitVoters(t, scenario.Soon, 3, 0)
	moveEtcdLeader(t, 12, one, two, three)
	one.AwaitDiagnosis(t, scenario.Soon, "warning", "datastore: the etcd leader changed ", " times since this server started", "kelp etcd members")
}

func checkDoctorOnHangs(t *testing.T, one, agent *scenario.Server) {
	before := one.PID(t)
	resume := agent.PauseKelp(t)
	one.MustKubectl(t, "-n", "kube-system", "patch", "lease", "kelp", "-p", abandonedLease)
	one.AwaitDiagnosis(t, 3*scenario.Soon, "problem", "controllers: ", " has not renewed the leader lease for ", "controllers and scheduler are stopped", "kelp doctor")
	one.MustKubectl(t, "-n", "kube-system", "patch", "lease", "kelp", "-p", `{"spec": {"leaseDurationSeconds": 1}}`)
	one.AwaitNoProblem(t, 2*scenario.Soon, "controllers")
	// The controllers run again and mark the node.
	one.AwaitDiagnosis(t, 3*scenario.Soon, "problem", "nodes: node "+agent.Name+" is not ready: no heartbeat from its kubelet for ", "the kubelet accepts connections but cannot update its status", "on "+agent.Name+": kelp doctor")
	resume()
	one.AwaitNoProblem(t, scenario.Ready, "nodes")
	if after := one.PID(t); after != before {
		t.Errorf("kelp on %s restarted: the process was %s and is %s", one.Name, before, after)
	}
}

// moveEtcdLeader transfers the leadership of etcd to the next member this many times.
func moveEtcdLeader(t *testing.T, times int, servers ...*scenario.Server) {
	t.Helper()
	var ids []uint64
	clients := map[uint64]*clientv3.Client{}
	var leader uint64
	for _, s := range servers {
		c := etcdClient(t, s)
		var st *clientv3.StatusResponse
		hosts.Eventually(t, scenario.Soon, "status of etcd on "+s.Name, func(ctx context.Context) (err error) {
			st, err = c.Status(ctx, c.Endpoints()[0])
			return err
		})
		leader = st.Leader
		ids = append(ids, st.Header.MemberId)
		clients[st.Header.MemberId] = c
	}
	for range times {
		next := ids[(slices.Index(ids, leader)+1)%len(ids)]
		hosts.Eventually(t, scenario.Soon, "another etcd member becomes leader", func(ctx context.Context) error {
			c := clients[next]
			st, err := c.Status(ctx, c.Endpoints()[0])
			switch {
			case err != nil:
				return err
			case st.Leader == 0:
				return errors.New("etcd has no leader")
			case st.Leader != next: // it may also have changed by itself
				if _, err := clients[st.Leader].MoveLeader(ctx, next); err != nil {
					return err
				}
			}
			leader = next
			return nil
		})
	}
}

// etcdClient returns a client of the server's etcd member.
func etcdClient(t *testing.T, s *scenario.Server) *clientv3.Client {
	t.Helper()
	cas := x509.NewCertPool()
	cas.AppendCertsFromPEM([]byte(s.MustShell(t, "cat "+scenario.TLSDir+"etcd-ca.crt")))
	const address = "127.0.0.1:2379"
	c, err := clientv3.New(clientv3.Config{
		Endpoints: []string{"https://" + address}, Logger: zap.NewNop(),
		TLS:         &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{s.KeyPair(t, "etcd-client")}, RootCAs: cas},
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return s.Dial(ctx, "tcp", address) })},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}
