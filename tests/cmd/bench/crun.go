package main

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

const crunSystem = "kelp-crun"

// unpackCrun gets crun of Debian 13 with its libraries, for /opt/crun. That of Debian 12 starts no pod.
const unpackCrun = `dir=.build/crun
[ ! -e $dir/crun ] || exit 0
rm -rf $dir
scripts/unpack-debian "$(dpkg --print-architecture)" $dir crun
cd $dir
rm -rf dev
find . -xtype l -delete
libraries=/opt/crun/$(echo usr/lib/*-linux-gnu)
loader=$(basename "$(patchelf --print-interpreter usr/bin/crun)")
patchelf --set-interpreter "$libraries/$loader" --force-rpath --set-rpath "$libraries" --output crun usr/bin/crun`

// withCrun is kelp with crun as its default runtime.
type withCrun struct{ kelp }

func (w withCrun) install(ctx context.Context, b *bench, h *hosts.Host) error {
	if out, err := exec.CommandContext(ctx, "sh", "-euc", unpackCrun).CombinedOutput(); err != nil {
		return fmt.Errorf("unpack crun: %w: %s", err, out)
	}
	if err := h.CopyIn(ctx, ".build/crun", "/var/lib/kelp/crun"); err != nil {
		return err
	}
	if _, err := h.Shell(ctx, "ln -s /var/lib/kelp/crun /opt/crun; install /opt/crun/crun /usr/local/bin"); err != nil {
		return err
	}
	return w.kelp.install(ctx, b, h)
}
