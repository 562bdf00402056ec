// Command coredns is CoreDNS without plugins that have large dependencies and that a cluster does
// not need: cloud providers (azure, clouddns, route53, dnssec), etcd, nomad, tracing, geoip and
// dynupdate. This halves its size.
//
// It takes the same flags and Corefile as upstream's program, and differs in two ways:
//
//   - It tries the files of the ConfigMap coredns-custom before it uses them. It leaves out those
//     that CoreDNS rejects, and writes the reasons to a file that the node reads.
//   - The plugin reload keeps working after SIGUSR1.
package main
