package objects

import (
	"encoding/json"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// gatewaySettingsOf returns the reports about the objects that configure the whole gateway.
func gatewaySettingsOf(documents []corev1.Secret) (reports []RouteProblem) {
	for _, s := range documents {
		if json.Unmarshal(s.Data[routing.SettingsKey], &reports) == nil {
			return reports
		}
	}
	return nil
}
