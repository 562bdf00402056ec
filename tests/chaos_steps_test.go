//go:build e2e

package tests

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// chaosStep is a fault or an operation. It leaves at most one server down.
type chaosStep struct {
	name     string
	possible bool
	targets  []*server
	run      func(*testing.T, *server)
}

// chaosSnapshot is a snapshot, and the writes that were acknowledged before it.
type chaosSnapshot struct {
	server *server
	file   string
	writes []string
}

// steps lists all steps. It depends only on earlier ones, so that a seed repeats its sequence.
func (c *chaos) steps() []chaosStep {
	running := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return s == c.down })
	machines := append(slices.Clone(running), c.agent)
	backedUp := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return !c.backups[s] })
	var withSnapshot []*server
	if c.snapshot != nil && slices.Contains(c.servers, c.snapshot.server) {
		withSnapshot = []*server{c.snapshot.server}
	}
	redundant := len(c.servers) > 2
	return []chaosStep{
		{"stop", redundant, c.servers, c.stop},
		{"partition", redundant, c.servers, c.partition},
		{"kill", true, machines, killKelp},
		{"reboot", true, machines, rebootHost},
		{"join", len(c.spare) > 0, c.spare, c.join},
		{"leave", redundant, c.servers, c.leave},
		{"rotate the token", true, running, operation("token", "rotate", "--role=server")},
		{"rotate the CAs", true, running, operation("certificate", "rotate-ca")},
		{"rotate the key of Secrets", true, running, operation("secrets-encrypt", "rotate")},
		{"snapshot", true, running, c.save},
		{"restore", len(withSnapshot) > 0, withSnapshot, c.restore},
		{"reset", true, c.servers, c.reset},
		{"back up the machine", true, running, c.backUp},
		{"start an old copy", redundant && len(backedUp) > 0, backedUp, c.startOldCopy},
	}
}

const startInBackground = "systemctl start --no-block kelp"

func (c *chaos) stop(t *testing.T, s *server) {
	c.heal(t)
	s.stopKelp(t)
	c.isDown(t, s, func(t *testing.T) { s.run(t, startInBackground) })
}

func (c *chaos) partition(t *testing.T, s *server) {
	c.heal(t)
	if err := env.lab.Disconnect(t.Context(), s.Host); err != nil {
		t.Fatal(err)
	}
	c.isDown(t, s, func(t *testing.T) {
		if err := env.lab.Reconnect(t.Context(), s.Host); err != nil {
			t.Fatal(err)
		}
	})
}

// isDown records a fault, and checks that the status does not hide it.
func (c *chaos) isDown(t *testing.T, s *server, bringBack func(*testing.T)) {
	c.down, c.bringBack = s, bringBack
	c.writer.awaitWrite(t)
	c.checkFloating(t)
	other := c.servers[slices.IndexFunc(c.servers, func(o *server) bool { return o != s })]
	if r, err := other.Exec(t.Context(), "", hosts.KelpPath, "status"); err != nil || strings.Contains(r.Stdout, "all ready") {
		t.Errorf("without %s, the status is %s (%v)", s.Name, r.Stdout, err)
	}
}

func killKelp(t *testing.T, s *server) {
	s.run(t, "systemctl kill --kill-whom=main --signal=KILL kelp || true") // it may be restarting
}

func rebootHost(t *testing.T, s *server) {
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// operation returns a step that repeats a command until it succeeds: servers may be restarting.
func operation(args ...string) func(*testing.T, *server) {
	return func(t *testing.T, s *server) {
		hosts.Eventually(t, 6*soon, "kelp "+strings.Join(args, " "), func(ctx context.Context) error {
			_, err := s.Run(ctx, append([]string{hosts.KelpPath}, args...)...)
			return err
		})
	}
}

func (c *chaos) join(t *testing.T, s *server) {
	if len(c.servers) > 1 {
		c.heal(t)
	}
	s.write(t, "/etc/kelp/config.yaml", serverConfig(c.servers[0], c.servers[0].run(t, hosts.KelpPath+" token create --role=server --for="+s.Name)))
	s.start(t)
	c.servers, c.spare = append(c.servers, s), slices.DeleteFunc(c.spare, func(o *server) bool { return o == s })
}

func (c *chaos) leave(t *testing.T, s *server) {
	c.heal(t)
	s.run(t, hosts.KelpPath+" server leave")
	s.write(t, "/usr/local/bin/kelp-killall.sh", packaged(t, "kelp-killall.sh"))
	s.run(t, "sh /usr/local/bin/kelp-killall.sh; rm -rf "+dataDir+"/server "+dataDir+"/agent")
	c.servers, c.spare = slices.DeleteFunc(c.servers, func(o *server) bool { return o == s }), append(c.spare, s)
	delete(c.backups, s)
	if c.snapshot != nil && c.snapshot.server == s {
		c.snapshot = nil
	}
	c.heal(t)
}

func (c *chaos) save(t *testing.T, s *server) {
	writes := c.writer.acknowledged()
	operation("snapshot", "save", "--name=chaos")(t, s)
	s.run(t, "cp $(ls -t "+dataDir+"/server/snapshots/chaos*.zst | head -n 1) /root/chaos.snapshot.zst")
	c.snapshot = &chaosSnapshot{s, "/root/chaos.snapshot.zst", writes}
}

func (c *chaos) restore(t *testing.T, s *server) {
	c.recoverOn(t, s, func() {
		s.run(t, hosts.KelpPath+" snapshot restore "+c.snapshot.file)
		c.writer.dropAllBut(c.snapshot.writes)
		s.start(t)
	})
	for _, gone := range c.spare { // a restore brings back servers that have left
		s.run(t, hosts.KelpPath+" kubectl delete node --ignore-not-found "+gone.Name)
	}
}

func (c *chaos) reset(t *testing.T, s *server) {
	c.recoverOn(t, s, func() {
		s.run(t, "systemctl set-environment KELP_CLUSTER_RESET=true")
		s.start(t)
		s.run(t, "systemctl unset-environment KELP_CLUSTER_RESET; systemctl restart kelp")
	})
}

// recoverOn stops all servers, calls do to start s, and starts the others. s stops last, so that it
// has all writes.
func (c *chaos) recoverOn(t *testing.T, s *server, do func()) {
	c.heal(t)
	others := slices.DeleteFunc(slices.Clone(c.servers), func(o *server) bool { return o == s })
	for _, o := range append(slices.Clone(others), s) {
		o.stopKelp(t)
	}
	do()
	for _, o := range others {
		o.run(t, startInBackground)
	}
	c.heal(t)
}

func (c *chaos) backUp(t *testing.T, s *server) {
	s.stopKelp(t)
	s.backUpMachine(t, "/root/machine.tgz")
	s.start(t)
	c.backups[s] = true
}

func (c *chaos) startOldCopy(t *testing.T, s *server) {
	c.heal(t)
	s.stopKelp(t)
	s.restoreMachine(t, "/root/machine.tgz")
	s.run(t, startInBackground)
	c.heal(t)
}
