package podlogs

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestKeptLogsOfEveryReleaseAreRead(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(8) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			n := newNode(t)
			n.kubelet.LogDir = filepath.Join(formatstest.Unpack(t, format, formatstest.Troubled).DataDir, "var/log/pods")
			n.Attach(n.kubelet)
			n.expect(Query{Namespace: "default", Kind: Pod, Name: formatstest.OrphanedClaim}, formatstest.OrphanedClaim+":"+formatstest.LastWords)
		})
	}
}
