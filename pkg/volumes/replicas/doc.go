// Package replicas decides which pods and claims are replicas of one StatefulSet or operator.
//
// Backups ask [MembershipOf], so that they never freeze two replicas at once. The copies of replicas are
// therefore from different moments, and a restore asks [Check] before it replaces their data.
package replicas
