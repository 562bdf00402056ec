package scenario

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// ledgerInterval is the time between two requests of a ledger. It runs for many minutes, and each
// write costs CPU time on all servers. TestKillLosesNoAcknowledgedWrite writes without pauses.
const ledgerInterval = 200 * time.Millisecond

// Ledger writes ConfigMaps continuously, each twice, and records which writes the API server has
// acknowledged. It retries while the API is unavailable.
type Ledger struct {
	client kubernetes.Interface
	cancel context.CancelFunc
	done   sync.WaitGroup

	mu    sync.Mutex
	acked map[string]string // name → resourceVersion
	last  time.Time         // of the last acknowledged write
	gap   time.Duration     // longest time between two of them
}

// StartLedger starts a ledger, which writes until the end of the test.
func StartLedger(t *testing.T, client kubernetes.Interface) *Ledger {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	l := &Ledger{client: client, cancel: cancel, acked: map[string]string{}, last: time.Now()}
	l.done.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			l.write(ctx, fmt.Sprintf("entry-%06d", i))
		}
	})
	t.Cleanup(l.Stop)
	return l
}

// Stop ends the writes.
func (l *Ledger) Stop() {
	l.cancel()
	l.done.Wait()
}

// write writes an entry and retries until it is acknowledged or ctx is done.
func (l *Ledger) write(ctx context.Context, name string) {
	made := false
	pace := time.NewTicker(ledgerInterval)
	defer pace.Stop()
	for ctx.Err() == nil {
		<-pace.C
		one, cancel := context.WithTimeout(ctx, 5*time.Second)
		m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string]string{"value": "1"}}
		var err error
		if !made {
			_, err = l.client.CoreV1().ConfigMaps("default").Create(one, m, metav1.CreateOptions{})
			made = err == nil || strings.Contains(err.Error(), "already exists")
		} else {
			m.Data["value"] = "2"
			if m, err = l.client.CoreV1().ConfigMaps("default").Update(one, m, metav1.UpdateOptions{}); err == nil {
				l.record(name, m.ResourceVersion)
				cancel()
				return
			}
		}
		cancel()
	}
}

func (l *Ledger) record(name, version string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[name] = version
	l.gap = max(l.gap, time.Since(l.last))
	l.last = time.Now()
}

// LongestPause returns the longest time between two writes since the last call.
func (l *Ledger) LongestPause() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap := max(l.gap, time.Since(l.last))
	l.gap = 0
	return gap
}

// AwaitWrites waits until a write that started after this call is acknowledged.
func (l *Ledger) AwaitWrites(t *testing.T, limit time.Duration) {
	t.Helper()
	l.mu.Lock()
	before := len(l.acked)
	l.mu.Unlock()
	hosts.Eventually(t, limit, "writes are acknowledged", func(context.Context) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.acked) < before+2 {
			return errors.New("there are no new ones")
		}
		return nil
	})
}

// CheckWrites fails the test if an acknowledged write is lost, or was replaced by an older one.
func (l *Ledger) CheckWrites(t *testing.T, client kubernetes.Interface) {
	t.Helper()
	l.mu.Lock()
	acked := maps.Clone(l.acked)
	l.mu.Unlock()
	var list *corev1.ConfigMapList
	hosts.Eventually(t, Soon, "list ConfigMaps", func(ctx context.Context) (err error) {
		list, err = client.CoreV1().ConfigMaps("default").List(ctx, metav1.ListOptions{})
		return err
	})
	have := map[string]corev1.ConfigMap{}
	for _, m := range list.Items {
		have[m.Name] = m
	}
	lost := 0
	for name, version := range acked {
		if m := have[name]; m.Data["value"] != "2" || m.ResourceVersion != version {
			lost++
			t.Logf("%s was acknowledged with version %s, and has the value %q and version %s", name, version, m.Data["value"], m.ResourceVersion)
		}
	}
	t.Logf("%d acknowledged writes", len(acked))
	if lost > 0 {
		t.Fatalf("%d of %d acknowledged writes are lost", lost, len(acked))
	}
}
