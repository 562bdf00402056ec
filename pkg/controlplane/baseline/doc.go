// Package baseline keeps rights in a namespace from giving root on a node. Someone who may not make the same request
// in kube-system cannot write a pod or a pod template that violates the Pod Security level baseline.
//
// Unlike upstream's plugin, the rule depends on who asks. So it must judge templates: the controllers that turn them
// into pods have rights in all namespaces.
package baseline
