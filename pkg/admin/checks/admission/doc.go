// Package admission finds the webhooks, policies and aggregated APIs that block requests.
package admission
