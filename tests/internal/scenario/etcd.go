package scenario

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// EtcdMember is an element of the output of kelp etcd members -o json.
type EtcdMember struct {
	Name                       string
	Learner, Leader, Reachable bool
	Behind                     int
	Problem                    string
}

// EtcdMembers returns the output of kelp etcd members.
func (s *Server) EtcdMembers(ctx context.Context) (list []EtcdMember, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "etcd", "members", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

// AwaitVoters waits until etcd has this many voters and learners, and all are reachable.
func (s *Server) AwaitVoters(t *testing.T, limit time.Duration, voters, learners int) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("%d voters and %d learners", voters, learners), func(ctx context.Context) error {
		list, err := s.EtcdMembers(ctx)
		if err != nil {
			return err
		}
		v, l := 0, 0
		for _, m := range list {
			switch {
			case !m.Reachable:
				return fmt.Errorf("%s: %s", m.Name, m.Problem)
			case m.Learner:
				l++
			default:
				v++
			}
		}
		if v != voters || l != learners {
			return fmt.Errorf("etcd has %d voters and %d learners", v, l)
		}
		return nil
	})
}
