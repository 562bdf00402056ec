//go:build e2e

package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// chaosStep is a fault or an operation. It leaves at most one server down.
type chaosStep struct {
	name     string
	possible bool
	targets  []*scenario.Server
	run      func(*testing.T, *scenario.Server)
}

// chaosSnapshot is a snapshot, and the writes that were acknowledged before it.
type chaosSnapshot struct {
	server *scenario.Server
	file   string
	writes []string
}

func except(all []*scenario.Server, one *scenario.Server) []*scenario.Server {
	return slices.DeleteFunc(slices.Clone(all), func(s *scenario.Server) bool { return s == one })
}

func (c *chaos) running() []*scenario.Server { return except(c.servers, c.down) }

func (c *chaos) machines() []*scenario.Server { return append(c.running(), c.agent) }

// volumeSteps lists the steps that each sequence has. They are always possible.
func (c *chaos) volumeSteps() []chaosStep {
	return []chaosStep{
		{"move the volume", true, c.running(), c.move},
		{"restore the volume", true, c.running(), c.restoreVolume},
		{"undelete the volume", true, c.running(), c.undelete},
		{"drill", true, c.running(), c.drill},
	}
}

// steps lists the other steps. It depends only on earlier ones, so that a seed repeats its sequence.
func (c *chaos) steps() []chaosStep {
	running, machines := c.running(), c.machines()
	// A volume is lost with its server, and goes back in time with an old copy of it.
	withoutVolume := except(c.servers, c.volume.node)
	backedUp := slices.DeleteFunc(slices.Clone(withoutVolume), func(s *scenario.Server) bool { return !c.backups[s] })
	var withSnapshot []*scenario.Server
	if c.snapshot != nil && slices.Contains(c.servers, c.snapshot.server) {
		withSnapshot = []*scenario.Server{c.snapshot.server}
	}
	redundant := len(c.servers) > 2
	return []chaosStep{
		{"stop", redundant, c.servers, c.stop},
		{"partition", redundant, c.servers, c.partition},
		{"kill", true, machines, killKelp},
		{"reboot", true, machines, rebootHost},
		{"join", len(c.spare) > 0, c.spare, c.join},
		{"leave", redundant, withoutVolume, c.leave},
		{"rotate the token", true, running, operation("token", "rotate", "--role=server")},
		{"rotate the CAs", true, running, operation("certificate", "rotate-ca")},
		{"rotate the key of Secrets", true, running, operation("secrets-encrypt", "rotate")},
		{"snapshot", true, running, c.save},
		{"restore", len(withSnapshot) > 0, withSnapshot, c.restore},
		{"reset", true, c.servers, c.reset},
		{"back up the machine", true, except(withoutVolume, c.down), c.backUp},
		{"start an old copy", redundant && len(backedUp) > 0, backedUp, c.startOldCopy},
	}
}

const startInBackground = "systemctl start --no-block kelp"

func (c *chaos) stop(t *testing.T, s *scenario.Server) {
	c.heal(t)
	s.MustStopKelp(t)
	c.isDown(t, s, func(t *testing.T) { s.MustShell(t, startInBackground) })
}

func (c *chaos) partition(t *testing.T, s *scenario.Server) {
	c.heal(t)
	if err := scenario.Env.Lab.Disconnect(t.Context(), s.Host); err != nil {
		t.Fatal(err)
	}
	c.isDown(t, s, func(t *testing.T) {
		if err := scenario.Env.Lab.Reconnect(t.Context(), s.Host); err != nil {
			t.Fatal(err)
		}
	})
}

// isDown records a fault, and checks that the status does not hide it.
func (c *chaos) isDown(t *testing.T, s *scenario.Server, bringBack func(*testing.T)) {
	c.down, c.bringBack = s, bringBack
	c.writer.awaitWrite(t)
	c.checkFloating(t)
	other := c.servers[slices.IndexFunc(c.servers, func(o *scenario.Server) bool { return o != s })]
	if r, err := other.Exec(t.Context(), "", hosts.KelpPath, "status"); err != nil || strings.Contains(r.Stdout, "all ready") {
		t.Errorf("without %s, the status is %s (%v)", s.Name, r.Stdout, err)
	}
}

func killKelp(t *testing.T, s *scenario.Server) {
	s.MustShell(t, "systemctl kill --kill-whom=main --signal=KILL kelp || true") // it may be restarting
}

func rebootHost(t *testing.T, s *scenario.Server) {
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// operation returns a step that repeats a command until it succeeds: servers may be restarting.
func operation(args ...string) func(*testing.T, *scenario.Server) {
	return func(t *testing.T, s *scenario.Server) {
		hosts.Eventually(t, 6*scenario.Soon, "kelp "+strings.Join(args, " "), func(ctx context.Context) error {
			_, err := s.Run(ctx, append([]string{hosts.KelpPath}, args...)...)
			return err
		})
	}
}

func (c *chaos) join(t *testing.T, s *scenario.Server) {
	if len(c.servers) > 1 {
		c.heal(t)
	}
	s.MustShell(t, "rm -f /etc/kelp/config.yaml.d/test.yaml") // the first server has cluster settings there
	s.MustWriteFile(t, "/etc/kelp/config.yaml", scenario.ServerConfig(c.servers[0], c.servers[0].MustShell(t, hosts.KelpPath+" token create --role=server --for="+s.Name)))
	s.MustStartKelp(t)
	c.servers, c.spare = append(c.servers, s), slices.DeleteFunc(c.spare, func(o *scenario.Server) bool { return o == s })
}

func (c *chaos) leave(t *testing.T, s *scenario.Server) {
	c.clearOfOrders(t, s)
	s.MustShell(t, hosts.KelpPath+" server leave")
	s.MustWriteFile(t, "/usr/local/bin/kelp-killall.sh", scenario.Packaged(t, "kelp-killall.sh"))
	s.MustShell(t, "sh /usr/local/bin/kelp-killall.sh; rm -rf "+scenario.DataDir+"/server "+scenario.DataDir+"/agent")
	c.servers, c.spare = slices.DeleteFunc(c.servers, func(o *scenario.Server) bool { return o == s }), append(c.spare, s)
	delete(c.backups, s)
	if c.snapshot != nil && c.snapshot.server == s {
		c.snapshot = nil
	}
	c.heal(t)
}

func (c *chaos) save(t *testing.T, s *scenario.Server) {
	writes := c.writer.acknowledged()
	operation("snapshot", "save", "--name=chaos", "--volumes=false")(t, s)
	s.MustShell(t, "cp $(ls -t "+scenario.DataDir+"/server/snapshots/chaos*.zst | head -n 1) /root/chaos.snapshot.zst")
	c.snapshot = &chaosSnapshot{s, "/root/chaos.snapshot.zst", writes}
}

func (c *chaos) restore(t *testing.T, s *scenario.Server) {
	c.recoverOn(t, s, func() {
		s.MustShell(t, hosts.KelpPath+" snapshot restore "+c.snapshot.file)
		c.writer.dropAllBut(c.snapshot.writes)
		s.MustStartKelp(t)
	})
	for _, gone := range c.spare { // a restore brings back servers that have left
		s.MustShell(t, hosts.KelpPath+" kubectl delete node --ignore-not-found "+gone.Name)
	}
}

func (c *chaos) reset(t *testing.T, s *scenario.Server) {
	c.recoverOn(t, s, func() {
		s.MustShell(t, "systemctl set-environment KELP_CLUSTER_RESET=true")
		s.MustStartKelp(t)
		s.MustShell(t, "systemctl unset-environment KELP_CLUSTER_RESET; systemctl restart kelp")
	})
}

// recoverOn stops all servers, calls do to start s, and starts the others. s stops last, so that it
// has all writes.
func (c *chaos) recoverOn(t *testing.T, s *scenario.Server, do func()) {
	c.heal(t)
	others := slices.DeleteFunc(slices.Clone(c.servers), func(o *scenario.Server) bool { return o == s })
	for _, o := range append(slices.Clone(others), s) {
		o.MustStopKelp(t)
	}
	do()
	for _, o := range others {
		o.MustShell(t, startInBackground)
	}
	c.heal(t)
}

func (c *chaos) backUp(t *testing.T, s *scenario.Server) {
	s.MustStopKelp(t)
	s.BackUpMachine(t, "/root/machine.tgz")
	s.MustStartKelp(t)
	c.backups[s] = true
}

func (c *chaos) startOldCopy(t *testing.T, s *scenario.Server) {
	c.heal(t)
	s.MustStopKelp(t)
	s.RestoreMachine(t, "/root/machine.tgz")
	s.MustShell(t, startInBackground)
	c.heal(t)
}
