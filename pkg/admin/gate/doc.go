// Package gate tells upgrades and reboots whether the applications work. It filters the verdicts, requests
// each site at kelp's gateway, and starts a pod. Package upgrade/cluster compares its looks, and decides.
package gate
