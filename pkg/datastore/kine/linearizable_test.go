package kine

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/anishathalye/porcupine"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const historyKeys = 8

type verb int

const (
	verbGet verb = iota
	verbPut
	verbDelete
)

// request is a read, or a write if the key has the expected revision.
type request struct {
	verb     verb
	key      int
	expected int64
}

type response struct {
	written     bool
	revision    int64 // of the store
	keyRevision int64 // that a read has found
}

// revisions is the state of a store that serves one request at a time.
type revisions struct {
	store int64
	keys  [historyKeys]int64 // 0 if the key does not exist
}

// step reports whether such a store can give the response, and returns its next state.
func (s revisions) step(req request, res response) (bool, revisions) {
	if req.verb == verbGet {
		return res.revision == s.store && res.keyRevision == s.keys[req.key], s
	}
	if s.keys[req.key] != req.expected {
		return !res.written && res.revision >= s.store, s
	}
	s.store++
	s.keys[req.key] = s.store
	if req.verb == verbDelete {
		s.keys[req.key] = 0
	}
	return res.written && res.revision == s.store, s
}

func send(t *testing.T, client *clientv3.Client, req request) response {
	key := fmt.Sprint("/history/", req.key)
	if req.verb == verbGet {
		res, err := client.Get(t.Context(), key)
		if err != nil {
			t.Error(err)
			return response{}
		}
		found := response{revision: res.Header.Revision}
		for _, kv := range res.Kvs {
			found.keyRevision = kv.ModRevision
		}
		return found
	}
	op := clientv3.OpPut(key, "value")
	if req.verb == verbDelete {
		op = clientv3.OpDelete(key)
	}
	res, err := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", req.expected)).Then(op).Else(clientv3.OpGet(key)).Commit()
	if err != nil {
		t.Error(err)
		return response{}
	}
	return response{written: res.Succeeded, revision: res.Header.Revision}
}

// TestSuite checks the values and the watches of concurrent writers.
func TestConcurrentHistoryIsLinearizable(t *testing.T) {
	client, _ := start(t, options(shortDir(t)))
	first := send(t, client, request{verb: verbGet}).revision
	var clock atomic.Int64
	var clients sync.WaitGroup
	histories := make([][]porcupine.Operation, 8)
	for id := range histories {
		record := func(req request) response {
			call := clock.Add(1)
			res := send(t, client, req)
			histories[id] = append(histories[id], porcupine.Operation{ClientId: id, Input: req, Call: call, Output: res, Return: clock.Add(1)})
			return res
		}
		clients.Go(func() {
			random := rand.New(rand.NewPCG(55, uint64(id)))
			for range 150 {
				req := request{verb: verbGet, key: random.IntN(historyKeys)}
				req.expected = record(req).keyRevision
				req.verb = verbPut
				if req.expected != 0 && random.IntN(3) == 0 {
					req.verb = verbDelete
				}
				record(req)
			}
		})
	}
	clients.Wait()
	model := porcupine.Model{
		Init: func() any { return revisions{store: first} },
		Step: func(state, req, res any) (bool, any) { return state.(revisions).step(req.(request), res.(response)) },
	}
	if !porcupine.CheckOperations(model, slices.Concat(histories...)) {
		t.Error("no order of the requests explains their responses")
	}
}

func TestWatchStartsAfterAcknowledgedWrites(t *testing.T) {
	client, _ := start(t, options(shortDir(t)))
	acknowledged := make([]int64, historyKeys)
	for range 20 {
		var clients sync.WaitGroup
		for key, revision := range acknowledged {
			clients.Go(func() { acknowledged[key] = send(t, client, request{verbPut, key, revision}).revision })
		}
		clients.Wait()
		created := <-client.Watch(t.Context(), "/other", clientv3.WithCreatedNotify())
		if want := slices.Max(acknowledged); created.Header.Revision != want {
			t.Fatalf("the watch starts at revision %d, want %d", created.Header.Revision, want)
		}
	}
}
