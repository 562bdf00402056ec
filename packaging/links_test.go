package packaging

import "testing"

func TestRemovalKeepsTheCNIFilesOfOtherSoftware(t *testing.T) {
	t.Parallel()
	for _, script := range []string{"kelp-uninstall.sh", "package/postremove.sh"} {
		t.Run(script, func(t *testing.T) {
			m := newMachine(t, "opt/bin/.kelp-plugins", "opt/bin/bridge", "data/agent/cni/net.d/10-kelp.conflist", "data/agent/cni/net.d/nerdctl.conflist")
			m.run(script, `cni_bin=$PWD/opt/bin cni_conf=$PWD/etc/net.d
mkdir etc; ln -s "$data/agent/cni/net.d" etc; ln -s .kelp-plugins opt/bin/portmap; ln -s bridge opt/bin/theirs
release_cni; rm -r data`)
			m.wantFiles("etc/net.d/nerdctl.conflist", "opt/bin/bridge", "opt/bin/theirs")
		})
	}
}
