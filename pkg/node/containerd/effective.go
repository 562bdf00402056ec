package containerd

import (
	srvconfig "github.com/containerd/containerd/v2/cmd/containerd/server/config"

	"github.com/kelp-project/kelp/pkg/config"
)

// NewDryRun returns a Containerd for reading and checking its configuration, which cannot run.
// Unlike New it may be called while another one runs.
func NewDryRun(cfg config.Config, in Inputs) *Containerd { return &Containerd{cfg: cfg, in: in} }

// Effective returns the configuration with the user's drop-ins merged into it, and with the default runtime
// that kelp has chosen.
func (c *Containerd) Effective() (*srvconfig.Config, error) {
	dropIns, err := readDropIns(c.cfg.Containerd.ConfigDir)
	if err != nil {
		return nil, err
	}
	conf, err := c.configured(dropIns)
	if err == nil && prefersCrun(c.cfg, dropIns) {
		preferCrun(conf)
	}
	return conf, err
}

// configured returns the configuration as the settings and the drop-ins give it.
func (c *Containerd) configured(dropIns []dropIn) (*srvconfig.Config, error) {
	in := c.in
	in.Runtimes = withRemovedDefault(c.cfg, in.Runtimes)
	conf := Config(c.cfg, in)
	if err := apply(conf, c.cfg, dropIns); err != nil {
		return conf, err
	}
	return conf, checkDefaultRuntime(conf, c.cfg.Containerd.DefaultRuntime)
}

// Check returns what is wrong with the drop-ins.
func (c *Containerd) Check() error {
	if c.cfg.Containerd.External() {
		return nil // kelp check reports them as ignored
	}
	_, err := c.Effective()
	return err
}

// CgroupDriver returns the cgroup driver of runc for the kubelet: systemd or cgroupfs. It
// ignores invalid drop-ins, which Check reports.
func (c *Containerd) CgroupDriver() string {
	conf, err := c.Effective()
	if err != nil {
		conf = Config(c.cfg, c.in)
	}
	on, _ := valueAt(conf.Plugins, []string{pluginCRIRuntime, "containerd", "runtimes", runc, "options", "SystemdCgroup"})
	if on == true {
		return "systemd"
	}
	return "cgroupfs"
}
