package kubelet

import (
	"fmt"

	"github.com/kelp-project/kelp/pkg/supervisor"
)

// attempts runs upstream's kubelet, which panics if an earlier attempt in this process came far enough
// to register its metrics.
type attempts struct{ failure error }

// run calls start. If that panics after a failure, run returns the failure and asks for a new process.
func (a *attempts) run(start func() error) (err error) {
	defer func() {
		if a.failure == nil {
			return
		}
		if r := recover(); r != nil {
			err = supervisor.RestartRequired(fmt.Errorf("%w; a retry needs a restart of kelp: %v", a.failure, r))
		}
	}()
	a.failure = start()
	return a.failure
}
