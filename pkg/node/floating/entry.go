package floating

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
)

// entry is the state of one address on this machine.
type entry struct {
	target  target
	contest contest
	link    int       // index of the interface on which the contest takes place
	renewed time.Time // of the address's lifetime
	// The results of the last step.
	candidate, holding bool
	status             Status
}

var errNoSubnet = errors.New("not a host address in a subnet of this machine")

// advance makes a step in the contest for an address, and acts on its result. Unprotected is why
// the other ports of the address are not closed: then the machine does not take it.
func (k *keeper) advance(e *entry, now time.Time, unprotected error) Status {
	t := e.target
	status := Status{Address: t.IP, Services: t.Services}
	l, s, problem := k.connect(now, t)
	index, assigned := k.host.floating[t.IP]
	rank := t.rankOf(k.node)
	e.link, e.candidate = l.Index, rank >= 0
	own := situation{
		connected: s != nil, assigned: assigned && index == l.Index, willing: t.Able && rank >= 0 && unprotected == nil, rank: rank,
		reluctant: k.standing.Impaired && !t.forAPI(),
	}
	if s != nil && t.hasCandidateBesides(k.node) {
		own.ear = &s.ear
	}
	a := k.pacer.step(now, e, k.all, own)
	if a.ask {
		problem = k.ask(s, l, t.IP)
	}
	if own.ear != nil && own.ear.deaf() {
		problem = fmt.Errorf("no other machine responds on %s, so it may receive nothing", l.Name)
	}
	if !a.hold {
		problem = errors.Join(problem, k.host.unassign(t.IP))
	} else if err := k.hold(e, now); err != nil {
		e.contest, a, problem = newContest(now, false), action{}, err
	}
	if s != nil {
		if err := sendAll(s, t.IP, a); err != nil {
			for _, o := range k.all {
				o.contest.missed = 0
			}
			e.contest.unanswered, problem = 0, fmt.Errorf("send on %s: %w", l.Name, err)
		}
	}
	if e.candidate {
		problem = errors.Join(problem, unprotected)
	}
	if mac := e.contest.holder(now); a.hold || k.host.fixed[t.IP] {
		status.Node = k.node
	} else if status.Node = t.nodeWith(mac); status.Node == "" {
		status.MAC = mac
	}
	status.Reported = e.contest.source == throughAPI && e.contest.holder(now) != ""
	status.Problem = problemOf(problem)
	return status
}

// connect returns the interface and the socket for an address. There is no socket if another
// program has assigned the address to this machine: it stays there.
func (k *keeper) connect(now time.Time, t target) (link, *openSocket, error) {
	l, found := k.host.linkFor(t.IP)
	switch {
	case k.host.fixed[t.IP]:
		return l, nil, errors.New("assigned by another program, so it does not move")
	case !found:
		return l, nil, errNoSubnet
	case !l.up:
		return l, nil, fmt.Errorf("interface %s is down", l.Name)
	}
	s, err := k.sockets.get(now, l, t.IP)
	return l, s, err
}

// hold assigns an address if it is missing, and renews it after a fifth of its lifetime.
func (k *keeper) hold(e *entry, now time.Time) error {
	ip, lifetime := e.target.IP, serviceLifetime
	if e.target.forAPI() {
		lifetime = apiLifetime
	}
	if k.host.floating[ip] != e.link || k.host.leading[ip] { // it becomes the last address when it is added again
		if err := k.host.unassign(ip); err != nil {
			return err
		}
	} else if now.Sub(e.renewed) < lifetime/5 {
		return nil
	}
	if err := assign(ip, e.link, lifetime); err != nil {
		return err
	}
	k.host.floating[ip], e.renewed = e.link, now
	return nil
}

// report stores the status of an address, and logs its changes.
func (e *entry) report(ctx context.Context, s Status) {
	holding := e.contest.holding && s.Node != ""
	logger := func() *log.Entry { return log.G(ctx).WithField("address", s.Address) }
	switch {
	case holding && !e.holding:
		logger().Info("acquired floating address")
	case !holding && e.holding:
		logger().WithField("node", s.Node).Info("released floating address")
	}
	if s.MAC != "" && s.MAC != e.status.MAC {
		logger().WithField("name", s.MAC).Warn("floating address is in use by a machine that is no candidate")
	}
	if e.candidate && s.Problem != "" && s.Problem != e.status.Problem {
		logger().WithField("reason", s.Problem).Warn("cannot announce floating address")
	}
	e.status, e.holding = s, holding
}

func problemOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
