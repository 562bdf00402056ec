package main

import (
	"bytes"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/util/workqueue"
)

// Package queuemetrics works only if no other package of the program is initialised before it that
// provides metrics of work queues.
func TestWorkQueuesHaveNoTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[string]{Name: "tested"})
		defer q.ShutDown()
		<-time.After(time.Second) // the timers of upstream fire twice a second
		var goroutines bytes.Buffer
		if err := pprof.Lookup("goroutine").WriteTo(&goroutines, 2); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(goroutines.String(), "updateUnfinishedWorkLoop") {
			t.Error("the metrics of work queues are those of upstream, which cost CPU time while the queues are empty")
		}
	})
}
