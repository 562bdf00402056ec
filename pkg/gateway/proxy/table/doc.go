// Package table finds the rule for a request. A Table never changes: after each change, a Builder
// returns another one, which shares the unchanged hosts with it.
//
// On each port, the hostname of the request decides first:
//
//  1. Of each parent, such as a Gateway, the listener with the most specific hostname applies. If the
//     server name of the TLS connection belongs to another listener, the response has the status 421.
//  2. Of the routes attached to these listeners, those with the most specific hostname apply. A
//     request for a path that they do not have gets the status 404.
//  3. Of their matches, the one with priority by the rules of the Gateway API applies, see compare.
//     Rules of ingress-nginx and Traefik have priorities of their own, see order.
//  4. A rule of Traefik with a higher priority replaces that match, also one for a wider hostname, see
//     Host.compete. Rules of ingress-nginx and of the Gateway API are never replaced.
//
// Hosts are computed in advance for each hostname in the documents, so the time for a request depends
// on the number of matches of its host, and hardly on the number of hosts.
package table
