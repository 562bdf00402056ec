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

func TestIncidentOfEveryReleaseStaysOpen(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(8) {
		formatstest.WithDocuments(t, formatstest.Unpack(t, format, formatstest.Troubled), func(documents *state.Store) {
			stored, err := state.Get[ledger](t.Context(), documents, incidentsDocument)
			got := stored[alert{Code: health.VolumeRecreated, Object: formatstest.RecreatedClaim}.key()]
			if err != nil || got.Started.IsZero() || !got.firing() || got.Subject.Name == "" {
				t.Errorf("format %d has the incidents %+v, want an open incident of the claim: %v", format, stored, err)
			}
		})
	}
}
