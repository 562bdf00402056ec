package alerts

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/health"
)

func TestSilentNodeEndsNoAlertAboutAService(t *testing.T) {
	t.Parallel()
	s := survey{Checked: []health.Code{issue.ServiceDown}, Undecided: undecided("Service/home/broker")}
	v := newView(observation{survey: s}, nil)
	for object, ends := range map[string]bool{"Service/home/broker": false, "Service/home/dns": true} {
		if got := v.covers(alert{Code: issue.ServiceDown, Object: object, Source: fromSurvey}); got != ends {
			t.Errorf("the alert about %s can end: %t", object, got)
		}
	}
}
