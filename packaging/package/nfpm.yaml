# Contents of the .deb and .rpm packages: the files that install.sh installs, but in /usr.
# scripts/dist sets the variables and builds the packages.
name: kelp
arch: ${ARCH}
platform: linux
version: ${VERSION}
section: admin
maintainer: The kelp authors <kelp@kelp.invalid>
description: |
  Kubernetes in a single process.
  Runs a server or an agent of a Kubernetes cluster. Includes the container
  runtime, networking, DNS and metrics.
homepage: https://github.com/kelp-project/kelp
license: Apache-2.0
umask: 0o022
contents:
  - src: ${PROGRAM}
    dst: /usr/bin/kelp
    expand: true
    file_info: {mode: 0o755}
  - src: packaging/kelp-killall.sh
    dst: /usr/bin/kelp-killall.sh
    file_info: {mode: 0o755}
  - src: packaging/kelp.service
    dst: /usr/lib/systemd/system/kelp.service
    file_info: {mode: 0o644}
  - src: packaging/kelp-agent.service
    dst: /usr/lib/systemd/system/kelp-agent.service
    file_info: {mode: 0o644}
  - dst: /etc/kelp
    type: dir
    file_info: {mode: 0o755}
  - src: packaging/package/config.yaml
    dst: /etc/kelp/config.yaml
    type: config|noreplace
    file_info: {mode: 0o600}
  # The package owns the directories too, so that they are removed on a machine without needrestart.
  - dst: /etc/needrestart
    type: dir
    file_info: {mode: 0o755}
  - dst: /etc/needrestart/conf.d
    type: dir
    file_info: {mode: 0o755}
  - src: packaging/needrestart.conf
    dst: /etc/needrestart/conf.d/kelp.conf
    type: config|noreplace
    file_info: {mode: 0o644}
  - dst: /usr/share/doc/kelp
    type: dir
    file_info: {mode: 0o755}
  # Systems that leave out documentation still install a file with this name.
  - src: ${LICENSES}
    dst: /usr/share/doc/kelp/copyright
    expand: true
    file_info: {mode: 0o644}
scripts:
  preinstall: packaging/package/preinstall.sh
  postinstall: packaging/package/postinstall.sh
  preremove: packaging/package/preremove.sh
  postremove: packaging/package/postremove.sh
overrides:
  deb:
    depends: [iproute2, kmod, mount, nftables]
    recommends: ["crun (>= 1.14.3)"]
  rpm:
    depends: [iproute, kmod, util-linux, nftables]
    recommends: ["crun >= 1.14.3"]
deb:
  compression: zstd
rpm:
  compression: zstd
