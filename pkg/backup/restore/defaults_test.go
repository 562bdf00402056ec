package restore

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestNewMachineGetsOnlyTheFormerDefaultsThatAPersonChose(t *testing.T) {
	t.Parallel()
	host := config.Host{Name: "new", IPv4: netip.MustParseAddr("192.0.2.9")}
	format7 := func(volumes string) map[string][]string {
		return map[string][]string{"snapshots.volumes": {volumes}, "snapshots.keepDaily": {"0"}, "snapshots.retain": {"20"}}
	}
	off, _ := loadText(t, "snapshots: {volumes: false, retain: 20}", nil, host)
	for name, c := range map[string]struct {
		cluster       map[string][]string
		file, written string
		volumes       bool
	}{
		"defaults of format 7":    {cluster: format7("false"), volumes: true},
		"turned off in format 7":  {cluster: format7("false"), file: "snapshots: {volumes: false}", written: "snapshots.volumes"},
		"turned on in format 7":   {cluster: format7("true"), written: "snapshots.volumes", volumes: true},
		"set on the first server": {cluster: off.ClusterSettings(), written: "snapshots.retain snapshots.volumes"},
	} {
		p := &settingsPlan{host: host}
		p.own, p.origins = loadText(t, "", nil, host)
		p.readOld(c.cluster, []byte(c.file))
		p.choose()
		cfg, err := p.result()
		written := strings.Join(p.toWrite(), " ")
		if err != nil || written != c.written || cfg.Snapshots.Volumes != c.volumes || cfg.Snapshots.KeepDaily != 14 {
			t.Errorf("%s: wrote %q, got %+v, %v", name, written, cfg.Snapshots, err)
		}
	}
}
