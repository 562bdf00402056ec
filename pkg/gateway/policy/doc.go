// Package policy finds the NetworkPolicies that keep the gateway from a pod.
package policy
