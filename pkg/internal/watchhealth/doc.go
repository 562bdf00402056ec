// Package watchhealth notices watches that keep failing. An informer retries for ever and only logs the
// errors, so its component would be ready with an outdated or empty cache.
package watchhealth
