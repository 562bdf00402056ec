package alerts

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestAlertAboutEmptyClaimOfEveryReleaseStaysOpen(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg := formatstest.Unpack(t, format, formatstest.Troubled)
			formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
				stored, err := state.Get[ledger](t.Context(), documents, document)
				if err != nil {
					t.Fatal(err)
				}
				findOpenAlert(t, cfg, stored, alert{Code: health.VolumeRecreated, Object: formatstest.RecreatedClaim})
			})
		})
	}
}
