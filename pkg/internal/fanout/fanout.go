package fanout

import (
	"context"
	"sync"
	"time"
)

// parallel is the number of machines that Ask waits for at the same time.
const parallel = 100

// Answer is the result of asking one machine. M identifies the machine, for example by its name.
type Answer[M, V any] struct {
	Machine M
	Value   V     // what the question returned, also together with an error
	Err     error // why the machine gave no answer
}

// Ask calls question for each machine, and returns one Answer for each, in the order of machines.
// The error of one machine does not end the questions to the others.
//
// Each question must return when its context ends. Its timeout counts from its own start, so silent
// machines do not use up the time of those behind them. With a timeout of 0, only ctx limits it.
func Ask[M, V any](ctx context.Context, machines []M, timeout time.Duration, question func(context.Context, M) (V, error)) []Answer[M, V] {
	answers := make([]Answer[M, V], len(machines))
	slots := make(chan struct{}, parallel)
	var asking sync.WaitGroup
	for i, machine := range machines {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			limited, cancel := limit(ctx, timeout)
			defer cancel()
			value, err := question(limited, machine)
			answers[i] = Answer[M, V]{Machine: machine, Value: value, Err: err}
		})
	}
	asking.Wait()
	return answers
}

func limit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}
