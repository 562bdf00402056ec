// Package refusals reports what kelp itself refuses: the requests of ServiceAccounts that the authorizer
// denies, and the connections that NetworkPolicies reject.
//
// A refusal can be intended, so each finding is a note. It shows the fact workloads.Refused for the pods
// that are set up to make a rejected connection, and issue.Explain then makes it the cause of their failure.
// A denied request is never a cause, because nothing declares which permissions a program needs.
package refusals
