// Package scheduling finds the pods of a claim, and asks the filters of kube-scheduler whether they
// could run on another node after the loss of their own. It changes nothing in the cluster.
package scheduling
