# Known advisories that scanners report for a component's version, and what they mean for kelp.
# "make dist" writes them to vex.json. "make advisories" lists advisories without a statement.
#
#   advisory       CVE, or the identifier of the database if there is none
#   aliases        its identifiers in other databases
#   component      package URL from the SBOM, with the version that was examined
#   status         not_affected or affected
#   justification  why it is not affected, in one of OpenVEX's terms
#   reason         one or two sentences for an operator; for affected, what to do
#
# After an upgrade of a component, check the statement again and change its version, or remove it.
# The build machine decides the versions of Debian packages and of Go. A build omits the statements
# on other versions of these.

- advisory: CVE-2025-1767
  aliases: [GO-2025-3521, GHSA-3wgm-2gw2-vh5m]
  component: pkg:golang/k8s.io/kubernetes@v1.37.3
  status: not_affected
  justification: vulnerable_code_not_in_execute_path
  reason: The kubelet refuses gitRepo volumes. Since Kubernetes 1.36 the feature gate GitRepoVolumeDriver cannot be enabled.

- advisory: CVE-2024-7598
  aliases: [GO-2025-3547, GHSA-r56h-j38w-hrqq]
  component: pkg:golang/k8s.io/kubernetes@v1.37.3
  status: not_affected
  justification: inline_mitigations_already_exist
  reason: The namespace controller deletes all pods of a namespace before it deletes other objects, so network policies outlast the pods.

- advisory: GHSA-gcjh-h69q-9w9g
  aliases: [GO-2026-6094]
  component: pkg:golang/github.com/google/cel-go@v0.29.2
  status: not_affected
  justification: vulnerable_code_not_in_execute_path
  reason: Kubernetes does not use the extension NativeTypes, which exposes private fields of Go types to CEL expressions.

# crictl has one package of this module, which parses times. The advisories are about the Docker
# daemon.
- advisory: CVE-2026-33997
  aliases: [GO-2026-4883, GHSA-pxq6-2prw-chj9]
  component: &docker pkg:golang/github.com/docker/docker@v28.5.2%2Bincompatible
  status: not_affected
  justification: vulnerable_code_not_present
  reason: &daemon The vulnerable code is the Docker daemon's. Only crictl uses this module, and only to parse times.
- advisory: CVE-2026-34040
  aliases: [GO-2026-4887, GHSA-x744-4wpc-v9h2]
  component: *docker
  status: not_affected
  justification: vulnerable_code_not_present
  reason: *daemon
- advisory: CVE-2026-41567
  aliases: [GO-2026-5746, GHSA-x86f-5xw2-fm2r]
  component: *docker
  status: not_affected
  justification: vulnerable_code_not_present
  reason: *daemon
- advisory: CVE-2026-41568
  aliases: [GO-2026-5668, GHSA-vp62-88p7-qqf5]
  component: *docker
  status: not_affected
  justification: vulnerable_code_not_present
  reason: *daemon
- advisory: CVE-2026-42306
  aliases: [GO-2026-5617, GHSA-rg2x-37c3-w2rh]
  component: *docker
  status: not_affected
  justification: vulnerable_code_not_present
  reason: *daemon

# The image busybox is a shell to try a cluster with. Debian fixed these in later releases.
- advisory: CVE-2022-28391
  component: &busybox pkg:deb/debian/busybox-static@1:1.35.0-4%2Bdeb12u1%2Bb1
  status: not_affected
  justification: inline_mitigations_already_exist
  reason: The program is linked with glibc, which rejects host names with control characters. netstat prints the address instead.
- advisory: CVE-2024-58251
  component: *busybox
  status: not_affected
  justification: vulnerable_code_not_present
  reason: Debian builds netstat without the option -p, which prints names of programs.
- advisory: CVE-2022-30065
  component: *busybox
  status: affected
  reason: &untrusted kelp starts no pod from the busybox image. In your own pods, do not use it for scripts, archives or URLs that you do not trust.
- {advisory: CVE-2023-39810, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2023-42366, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2025-46394, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2025-60876, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-26157, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-26158, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-38752, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-38753, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-38754, component: *busybox, status: affected, reason: *untrusted}
- {advisory: CVE-2026-38755, component: *busybox, status: affected, reason: *untrusted}
