//go:build vm

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/vm"
)

// The build for arm64 serves a site and resolves its name, and backs up and restores a volume. That
// takes all embedded programs and images.
func TestSiteOnARM64(t *testing.T) {
	needMachine(t)
	m := bootMachine(t, vm.Spec{Arch: "arm64", Memory: 2048, Files: installFiles(t, "bin/kelp-arm64")})
	m.install()
	m.applyExample()
	m.awaitExample("https", 443)
	m.checkInExample("uname -m; wget -qO- http://demo.default.svc.cluster.local", "aarch64\n<h1>Hello from kelp</h1>")
	m.addVolume()
	m.run(inVMVolume + "echo saved >note")
	m.passed(m.run("kelp volume backup files"))
	m.run(inVMVolume + "echo damaged >note")
	m.passed(m.run("kelp volume restore files"))
	m.check(inVMVolume+"cat note", "saved")
	m.check("systemctl show --value -p NRestarts kelp", "0")
}
