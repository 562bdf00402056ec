package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/version"
)

// lastHoldTime is how long a drained node waits for a hold that has begun during its drain.
const lastHoldTime = 3 * time.Minute

// Configuration is the configuration of the running process. reload.Reloader implements it.
type Configuration interface {
	// NeedsRestart returns the changed settings that need a restart.
	NeedsRestart() []string
	// Reloaded gets a value after each change, and once a minute.
	Reloaded() <-chan struct{}
}

// host is the machine that kelp runs on. machine.Local implements it.
type host interface {
	Installation() restartreport.Installation
	NeedsReboot() bool
	BootID() (string, error)
	Hold(context.Context) string
	CheckRestart() error
	CheckReboot(context.Context) error
	Reboot(context.Context) error
	Restart(context.Context) error
}

// Standbys keeps the standby copies of this node's volumes armed during a reboot. primary.Sources implements it.
type Standbys interface {
	ExpectReboot(bool)
	Park(ctx context.Context, required []string) error
}

// restarter reports whether this node needs a restart or a reboot, and does them when it is its turn.
type restarter struct {
	node     string
	process  string // differs for each start of kelp
	host     host
	config   Configuration
	standbys Standbys
	// reread returns the current state of a request, or zero after an error. It may be nil.
	reread func(context.Context, string) apis.Upgrade
	acted  types.UID // the request for which this process has begun a restart or a reboot

	mu        sync.Mutex
	answer    restartreport.Answer // only follow changes it
	hold      string
	published string
}

// follow answers the request for a restart or a reboot that is active, if any, and carries it out.
func (r *restarter) follow(ctx context.Context, client kubernetes.Interface, u apis.Upgrade) error {
	answer := r.answer
	isSelected := len(u.Spec.Nodes) == 0 || slices.Contains(u.Spec.Nodes, r.node)
	var hold string
	if u.UID != "" && isSelected && u.Status.TakeBack == nil {
		hold = printable.Shorten(r.host.Hold(ctx), maxProblem)
	}
	if u.Spec.Action == "" || !isSelected {
		answer = restartreport.Answer{}
	} else if answer.Request != u.UID {
		answer = r.answerTo(ctx, u)
	}
	// The request is for one process or one boot, so it cannot cause a second restart.
	e := u.Status.Node(r.node)
	if e.State == apis.Restarting && e.Instance != "" && e.Instance == answer.Instance && answer.Problem == "" && r.acted != u.UID {
		r.acted = u.UID
		if err := r.act(ctx, u); err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("name", u.Name).Error("failed to restart or reboot node")
			answer.Problem = fmt.Sprintf("%.*s", maxProblem, err)
		}
	}
	r.mu.Lock()
	r.answer, r.published = answer, "" // the Node may have been restored or registered again
	r.hold = hold
	r.mu.Unlock()
	return r.publish(ctx, client)
}

// answerTo checks whether this node can do what a request asks for, before it is drained.
func (r *restarter) answerTo(ctx context.Context, u apis.Upgrade) restartreport.Answer {
	answer := restartreport.Answer{Request: u.UID}
	var err error
	switch u.Spec.Action {
	case apis.Restart:
		answer.Instance = r.process
		err = r.host.CheckRestart()
	case apis.Reboot:
		if answer.Instance, err = r.host.BootID(); err == nil {
			err = r.host.CheckReboot(ctx)
		}
	default:
		err = fmt.Errorf("kelp %s does not support the action %q", version.Version, u.Spec.Action)
	}
	if err != nil {
		answer.Problem = err.Error()
	}
	return answer
}

func (r *restarter) act(ctx context.Context, u apis.Upgrade) error {
	entry := log.G(ctx).WithField("name", u.Name)
	if err := r.awaitSafety(ctx, u); err != nil {
		return err
	}
	if u.Spec.Action == apis.Reboot {
		r.standbys.ExpectReboot(true)
		err := r.reboot(log.WithLogger(ctx, entry), u)
		if err != nil && ctx.Err() == nil {
			r.standbys.ExpectReboot(false)
		}
		return err
	}
	entry.Info("restarting kelp on request")
	return r.host.Restart(ctx)
}

// awaitSafety returns an error if an unattended request must not stop this machine. The report on which the
// leader has relied is older than the drain, the download and the rehearsal.
func (r *restarter) awaitSafety(ctx context.Context, u apis.Upgrade) error {
	if !u.Spec.Unattended {
		return nil
	}
	var reason error
	_ = poll.Until(ctx, lastHoldTime, func(context.Context) error { // its limit must not end a check, and hide the reason
		reason = nil
		if hold := r.host.Hold(ctx); hold != "" {
			reason = fmt.Errorf("the %s is called off: %s", noun(u.Spec), hold)
			return reason
		}
		return r.checkWork(ctx, u.Name)
	})
	return reason
}

// checkWork returns an error while the leader sees a backup, a restore or a Job that a stop of this machine would
// interrupt. Such work begins again or continues afterwards, so it only delays a turn that has begun.
func (r *restarter) checkWork(ctx context.Context, name string) error {
	if r.reread == nil {
		return nil
	}
	hold := r.reread(ctx, name).Status.Node(r.node).Hold
	r.mu.Lock()
	defer r.mu.Unlock()
	if hold == "" || hold == r.hold { // the leader repeats the last report of this node
		return nil
	}
	return errors.New(hold)
}

func (r *restarter) reboot(ctx context.Context, u apis.Upgrade) error {
	if u.Spec.Drain || u.Spec.Unattended {
		switch err := r.standbys.Park(ctx, u.Status.Node(r.node).Standbys); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && u.Spec.Unattended:
			return fmt.Errorf("the reboot is called off, because a standby copy could not take over: %w", err)
		case err != nil:
			log.G(ctx).WithError(err).Warn("failed to keep standby copy armed during reboot")
		}
	}
	log.G(ctx).Info("rebooting machine on request")
	return r.host.Reboot(ctx)
}

// reportChanges keeps the report up to date until ctx ends. The checks of the configuration are
// also its clock for the operating system's request for a reboot.
func (r *restarter) reportChanges(ctx context.Context, client kubernetes.Interface) {
	loop := poll.Loop{Changed: r.config.Reloaded(), Backoff: poll.Backoff{Min: time.Minute}}
	_ = loop.Run(ctx, func(ctx context.Context) error { return r.publish(ctx, client) }) // no error is permanent
}

// publish writes the report to the Node if it has changed.
func (r *restarter) publish(ctx context.Context, client kubernetes.Interface) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r.mu.Lock()
	defer r.mu.Unlock()
	text, err := json.Marshal(restartreport.Report{
		Version: version.Version, NeedsRestart: r.config.NeedsRestart(), NeedsReboot: r.host.NeedsReboot(), Answer: r.answer,
		Installation: r.host.Installation(), Hold: r.hold,
	})
	if err != nil || string(text) == r.published {
		return err
	}
	if err := annotation(restartreport.Annotation, new(string(text))).apply(ctx, client, r.node); err != nil {
		return fmt.Errorf("annotate node %s: %w", r.node, err)
	}
	r.published = string(text)
	return nil
}
