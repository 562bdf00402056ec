// Package helm installs the charts that HelmCharts describe, as in k3s and RKE2:
//
//	HelmChart, HelmChartConfig, Secrets ─► release.Request ─► process with package release ─► status
//
// The leader watches the metadata of both kinds, and reads an object only when it has to act. A label
// of the Helm release says what it was installed from. So another leader knows whether a HelmChart
// has changed since, and whether a release was interrupted.
package helm
