package peers

import (
	"context"
	"crypto/rand"
	"net/netip"
	"sync"
)

// maxAnswers limits the answers of each kind that a round reads.
const maxAnswers = 256

// answerKind says what an answer shows.
type answerKind int

const (
	machineAnswers answerKind = iota // the kernel of the node
	podAnswers                       // a pod, or its NetworkPolicy
	kelpSpeaks                       // the node has sent a probe of its own
	programRuns                      // a pod has served a connection
	programIsMute                    // a pod has only accepted one
)

// answer is news about a node.
type answer struct {
	kind       answerKind
	node, from netip.Addr
	pod        netip.Addr // with podAnswers
	rumor      rumor      // with kelpSpeaks
}

// sockets sends probes in one IP family.
type sockets struct {
	// A flood of requests cannot displace replies, which have a socket of their own.
	replies, requests icmpSocket
	token             token
	connecting        sync.WaitGroup
	connected         chan answer
}

func openSockets(is6 bool) (_ *sockets, err error) {
	s := &sockets{connected: make(chan answer, maxAnswers)}
	_, _ = rand.Read(s.token[:]) // never fails
	f := family4
	if is6 {
		f = family6
	}
	if s.replies, err = f.open(f.reply, f.failure); err != nil {
		return nil, err
	}
	if s.requests, err = f.open(f.request); err != nil {
		s.replies.close()
		return nil, err
	}
	return s, nil
}

func (s *sockets) close() {
	s.connecting.Wait()
	s.replies.close()
	s.requests.close()
}

// send sends a probe without waiting for its answers.
func (s *sockets) send(ctx context.Context, p probe, own rumor) {
	node := p.address.Addr()
	s.replies.send(message{token: s.token, node: node, target: node, rumor: own})
	if p.tcp {
		s.ask(ctx, node, func() (answer, bool) { return answer{kind: machineAnswers}, answersTCP(ctx, p.address) })
	}
	if p.pod.IsValid() {
		s.replies.send(message{token: s.token, node: node, target: p.pod.Addr()})
	}
	if p.podTCP { // a refusal can come from a firewall on the way
		s.ask(ctx, node, func() (answer, bool) { return answer{kind: podAnswers, pod: p.pod.Addr()}, Connect(ctx, p.pod) == nil })
	}
	if p.nudge.IsValid() {
		s.ask(ctx, node, func() (answer, bool) {
			if Connect(ctx, p.address) != nil { // a kelp that is stopped tells nothing about the pods
				return answer{}, false
			}
			kind, connected := nudge(ctx, p.nudge)
			return answer{kind: kind}, connected
		})
	}
}

// ask asks a node a question in the background.
func (s *sockets) ask(ctx context.Context, node netip.Addr, question func() (answer, bool)) {
	s.connecting.Go(func() {
		a, answered := question()
		if !answered {
			return
		}
		a.node = node
		a.from = node
		select {
		case s.connected <- a:
		case <-ctx.Done():
		}
	})
}

// answers returns what has arrived since the last call.
func (s *sockets) answers() []answer {
	var list []answer
	for range len(s.connected) {
		list = append(list, <-s.connected)
	}
	for p := range s.replies.received() {
		replied := p.kind == s.replies.reply && p.from == p.target
		rejected := p.kind == s.replies.failure && p.code == s.replies.prohibited
		switch {
		case p.token != s.token:
		case p.target == p.node && replied:
			list = append(list, answer{kind: machineAnswers, node: p.node, from: p.from})
		case p.target != p.node && (replied || rejected):
			list = append(list, answer{kind: podAnswers, node: p.node, from: p.from, pod: p.target})
		}
	}
	for p := range s.requests.received() {
		a := answer{kind: kelpSpeaks, node: p.from, from: p.from}
		if p.direct {
			a.rumor = p.rumor
		}
		list = append(list, a)
	}
	return list
}
