package limits

import (
	"context"

	corev1 "k8s.io/api/core/v1"
)

// Notice says what a Keeper did to a pod, in the terms of an event.
type Notice struct {
	Pod     corev1.ObjectReference
	Reason  string
	Message string
}

// notify never blocks, because limits are restored also without the API.
func (k *Keeper) notify(n Notice) {
	select {
	case k.notices <- n:
	default:
	}
}

func (k *Keeper) announceAll(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case n := <-k.notices:
			k.Announce(ctx, n)
		}
	}
}
