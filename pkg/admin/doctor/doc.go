// Package doctor finds out what is wrong with a cluster, why, and what to do about it.
//
// Collect gathers Evidence about this machine and the cluster. Diagnose is a pure function from
// evidence to a Report. Both work while the API server or kelp is down: what cannot be read is
// evidence, too.
//
// The functions judgeSites, judgeWorkloads, judgeClaims and judgeNodes give each object one verdict.
// The report, the summary for kelp status, the list of sites and the survey for alerts and metrics
// show those verdicts, and judge nothing themselves.
package doctor
