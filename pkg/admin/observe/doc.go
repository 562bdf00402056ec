// Package observe reads this machine and the cluster. It also works while the API server or
// kelp is down: what cannot be read is evidence, too.
package observe
