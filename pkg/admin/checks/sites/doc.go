// Package sites judges Ingresses and routes, with their Services and certificates.
//
// A site is also judged by its recent requests. Failures from before its newest pod became ready do not
// count. Any visitor can invent URLs, so those that have never worked count less, and some decisions need
// failures from more than one client address.
package sites
