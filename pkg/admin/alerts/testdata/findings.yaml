# An example of each finding of the doctor, by subject. alerts-and-findings.golden shows them as users see them.
# tests/rules compares the words with the source, and says what to add or correct. Put sample values and the
# errors of other programs in <brackets>, unless they look like a name, a number, a path or a flag.
- level: warning
  subject: address ranges
  text: 'network.clusterCIDRs: 10.42.0.0/16 overlaps the route to 10.42.0.0/16 on wg0: either that network or a part of the cluster is unreachable'
  next:
  - remove that route or interface from this machine, or give that network other addresses
- level: warning
  subject: address ranges
  text: 'network.clusterCIDRs: 10.42.0.0/16 overlaps the route to 10.42.0.0/16 on wg0: this machine and its pods cannot reach other machines in 10.42.0.0/16'
  next:
  - nothing to do if that network does not use these addresses; a new cluster can have other ranges with --cluster-cidr and --service-cidr
- level: problem
  subject: addresses
  text: this machine lacks an address for its node
  cause: 'network.interface: this machine has no interface wg0'
  next:
  - ip address
- level: problem
  subject: admission
  text: new pods take more than 1500ms
  cause: the API server waits for one of the webhooks a.example.com, server-2.example.com
  next:
  - kelp kubectl -n <guard> get pods,endpointslices
  - kelp kubectl -n <guard> get pods,endpointslices
- level: problem
  subject: admission
  text: the API server rejects heartbeats of kubelets
  cause: <ValidatingAdmissionPolicy 'labels' denied request>
  next:
  - kelp kubectl get validatingadmissionpolicybindings,resourcequotas -A
- level: problem
  subject: admission
  text: webhook pods.example.com blocks writes of <pods>
  cause: Service guard/guard does not exist, and the ValidatingWebhookConfiguration <policies> calls it with the failurePolicy <Fail>
  next:
  - kelp kubectl -n <guard> get pods,endpointslices
  - 'if you do not need the webhook, or it blocks its own repair, delete its configuration, which turns its checks off: kelp kubectl delete <validatingwebhookconfiguration policies>'
- level: problem
  subject: admission
  text: webhook pods.example.com delays or blocks writes of <pods>
  cause: the API server sends it new pods, which take more than 1500ms
  next:
  - kelp kubectl -n <guard> get pods,endpointslices
  - 'if you do not need the webhook, or it blocks its own repair, delete its configuration, which turns its checks off: kelp kubectl delete <validatingwebhookconfiguration policies>'
- level: note
  subject: admission
  text: webhook pods.example.com does not work, so the API server accepts writes without it
  cause: Service guard/guard does not exist, and the ValidatingWebhookConfiguration <policies> calls it with the failurePolicy <Ignore>
  next:
  - kelp kubectl -n <guard> get pods,endpointslices
  - 'if you do not need the webhook, or it blocks its own repair, delete its configuration, which turns its checks off: kelp kubectl delete <validatingwebhookconfiguration policies>'
- level: note
  subject: alerts
  text: 'the cluster has data in volumes, but no alerts: nobody is told of a failure'
  next:
  - set alerts.webhook and alerts.heartbeat in the configuration file
- level: problem
  subject: api
  text: cannot connect to the API server
  cause: 'open /etc/kelp/kubeconfig: <permission denied>'
  next:
  - kelp status
- level: problem
  subject: api
  text: 'health checks of the API server fail: <etcd>'
  cause: <context deadline exceeded>
  next:
  - kelp kubectl get --raw '/readyz?verbose'
  - journalctl -u kelp -n 500 | grep apiserver
- level: problem
  subject: api
  text: the API server at https://127.0.0.1:6443 is unreachable
  cause: 'the datastore does not respond: <context deadline exceeded>'
  next:
  - solve the problem of the datastore first
- level: problem
  subject: api
  text: the API server at https://127.0.0.1:6443 is unreachable
  cause: it is waiting for datastore, api-listener
  next:
  - kelp status
  - journalctl -u kelp -n 50
- level: problem
  subject: api
  text: the API server at https://127.0.0.1:6443 is unreachable
  cause: '1 of 2 servers respond, but requests fail: <timeout>'
  next:
  - 'on a server: kelp doctor'
  - journalctl -u kelp -n 50
- level: problem
  subject: api
  text: the API server at https://127.0.0.1:6443 is unreachable
  cause: 'no server is reachable: <connection refused>'
  next:
  - 'on a server: kelp doctor'
  - 'check that the servers are reachable from this machine: nc -vzw3 SERVER 6443'
- level: problem
  subject: api
  text: the API server at https://127.0.0.1:6444 is unreachable
  cause: 'a server responds, but the connection is rejected: <x509: certificate has expired or is not yet valid>'
  next:
  - 'on a server: kelp doctor'
  - journalctl -u kelp-agent -n 500 | grep certificate-renewal
- level: warning
  subject: api
  text: 'the API server is slow: a request took 3s'
  cause: 'the machine has too little CPU: the load average is 9.0 with 2 CPUs'
  next:
  - kelp kubectl get --raw /metrics | grep apiserver_current_inflight_requests
  - top -b -n 1 | head -n 20
- level: problem
  subject: api
  text: the API server is unreachable
  cause: kelp is running but does not respond
  next:
  - solve the problem of kelp first
- level: warning
  subject: api
  text: the API server reported for a moment that the datastore does not respond
  cause: 'the datastore is slow: a read took up to 2s'
  next:
  - kelp kubectl get --raw '/readyz?verbose'
  - vmstat 1 5
- level: problem
  subject: apiservices
  text: 'the aggregated API v1.metrics.test has been unavailable for 60m: requests to it fail, and namespaces cannot be deleted'
  cause: <endpoints have no addresses>
  next:
  - kelp kubectl -n metrics get pods,endpointslices
  - 'if it is not needed, delete its registration: kelp kubectl delete apiservice v1.metrics.test'
- level: problem
  subject: apiservices
  text: 'the aggregated API v1beta1.metrics.k8s.io has been unavailable for 12m: requests to it fail, and namespaces cannot be deleted'
  cause: <endpoints have no addresses>; metrics-server needs the CA of kubelets, which is in the ConfigMap kube-system/kubelet-serving-ca
  next:
  - kelp kubectl -n kube-system get pods,endpointslices
  - 'to let kelp serve this API again within a minute, delete its registration: kelp kubectl delete apiservice v1beta1.metrics.k8s.io'
- level: warning
  subject: boot
  text: kelp does not start after a reboot
  cause: its systemd unit is disabled
  next:
  - systemctl enable kelp
- level: problem
  subject: certificates
  text: CA client-ca expired 3 days ago
  next:
  - kelp certificate rotate-ca
- level: warning
  subject: certificates
  text: CA server-ca expires in 100 days
  cause: CAs are not rotated automatically
  next:
  - kelp certificate rotate-ca
- level: problem
  subject: certificates
  text: cannot read the certificates
  cause: 'open /var/lib/kelp/tls: <input/output error>'
  next:
  - ls -l /var/lib/kelp/tls
- level: problem
  subject: certificates
  text: certificate <kubelet> expired 3 days ago
  next:
  - kelp certificate rotate kubelet
- level: problem
  subject: certificates
  text: certificate <kubelet> is damaged
  cause: 'kubelet.crt: contains no certificate'
  next:
  - kelp certificate rotate kubelet
- level: problem
  subject: certificates
  text: certificate <kubelet> is not valid before 2026-01-03T12:00:00Z
  cause: the clock of this machine is behind, or was ahead when the certificate was issued
  next:
  - timedatectl
  - 'if the clock is correct: kelp certificate rotate kubelet'
- level: problem
  subject: cgroups
  text: /sys/fs/cgroup is read-only
  next:
  - run the container with --privileged
- level: warning
  subject: cgroups
  text: cgroup v1 is deprecated in Kubernetes
  next:
  - boot with systemd.unified_cgroup_hierarchy=1
- level: problem
  subject: cgroups
  text: 'missing cgroup controllers: <cpu>, pids'
  next:
  - mount /sys/fs/cgroup, or use a kernel with these controllers
- level: problem
  subject: charts
  text: HelmChart kube-system/web failed to install or upgrade
  cause: <chart "wbe" not found in the repository>
  next:
  - kelp kubectl -n kube-system describe helmchart web
- level: warning
  subject: charts
  text: HelmChartConfig kube-system/wbe has no effect
  cause: no HelmChart has this name
  next:
  - kelp kubectl -n kube-system describe helmchartconfig <wbe>
- level: problem
  subject: clock
  text: 'the clock says 1970-01-01, but this kelp was built on 2027-01-04: new certificates would expire as soon as the clock is set'
  next:
  - 'set the clock, or wait for chrony or systemd-timesyncd: systemd restarts kelp'
- level: warning
  subject: cluster
  text: <Kustomization> flux-system/apps has been failing for 3h
  cause: <kustomization path not found>
  next:
  - kelp kubectl -n flux-system describe <kustomizations.kustomize.toolkit.fluxcd.io apps>
- level: warning
  subject: cluster
  text: kelp ignores a part of Deployment shop/web
  cause: 'annotation kelp.io/alert has no effect: did you mean kelp.io/alerts?'
  next:
  - kelp kubectl -n shop describe deployment web
- level: warning
  subject: cluster
  text: namespace <shop> is stuck in Terminating
  cause: '<Some content in the namespace has finalizers remaining: example.com/cleanup in 1 resource instances>'
  next:
  - kelp kubectl describe namespace shop
  - start the controller of these finalizers; if it is gone for good, remove them from the objects, which skips its cleanup
- level: unknown
  subject: cluster
  text: 'nodes, pods, controllers, DNS and network were not checked: the API server is unreachable'
- level: warning
  subject: cluster
  text: the upgrade to v1.37.4 failed
  cause: 'server-2: <no space left on device>'
  next:
  - 'try it again, or delete the request: kelp kubectl delete upgrade upgrade-7k2xq'
- level: warning
  subject: container runtime
  text: the runtime of the host ignores containerd.snapshotter
  next:
  - move these settings to its own configuration
- level: warning
  subject: containerd
  text: the data of containerd was corrupt and was re-created; a backup of the old data is in /var/lib/kelp/containerd.corrupt
  next:
  - 'check the disk; to delete this backup of the damaged containers and images: rm -r /var/lib/kelp/containerd.corrupt'
- level: warning
  subject: cluster
  text: Ingress shop/web waits for an add-on
  cause: cert-manager is not installed, so nothing issues or renews the requested certificates
  next:
  - install cert-manager and its issuers
  - 'or let kelp issue the certificates: remove the objects and annotations of cert-manager, and the names of its Secrets; for certificates that browsers trust, set gateway.acme.email'
- level: problem
  subject: controllers
  text: deployment kube-system/coredns was changed 60m ago, and no controller has processed the change
  cause: controller-manager does not process its queue
  next:
  - journalctl -u kelp -n 500 | grep controller-manager
- level: problem
  subject: controllers
  text: kube-scheduler is not allowed to list pods
  cause: the ClusterRole or ClusterRoleBinding system:kube-scheduler was changed or deleted
  next:
  - systemctl restart kelp, which restores both
- level: problem
  subject: controllers
  text: 'no server holds the leader lease: controllers and scheduler are stopped'
  next:
  - kelp kubectl -n kube-system get lease kelp
  - kelp etcd members
- level: unknown
  subject: controllers
  text: 'permissions were not checked: the API server creates the roles while kelp starts'
- level: problem
  subject: controllers
  text: 'server-2 has not renewed the leader lease for 60s: controllers and scheduler are stopped'
  next:
  - 'on server-2: kelp doctor'
  - kelp kubectl -n kube-system get lease kelp
- level: problem
  subject: data directory
  text: '/var/lib/kelp does not have enough free inodes: 3'
  next:
  - delete some files
- level: problem
  subject: data directory
  text: '/var/lib/kelp does not have enough space: <20 MiB> free'
  next:
  - free some space
- level: problem
  subject: data directory
  text: '/var/lib/kelp does not have enough space: <200 MiB> free, <1.0 GiB> required'
  next:
  - free some space, or use another directory with --data-dir
- level: warning
  subject: data directory
  text: /var/lib/kelp has only <1.5 GiB> of free space
  next:
  - free some space, or the kubelet will evict pods
- level: problem
  subject: data directory
  text: /var/lib/kelp is not a directory
  next:
  - use another directory with --data-dir
- level: problem
  subject: data directory
  text: /var/lib/kelp is on a file system that is mounted with noexec, but containers need the programs in it
  next:
  - remount it with mount -o remount,exec and change /etc/fstab, or use another directory with --data-dir
- level: problem
  subject: data directory
  text: /var/lib/kelp is on a read-only file system
  next:
  - find out why with dmesg, mount it writable, and restart kelp
- level: problem
  subject: data directory
  text: 'cannot create /data/kelp: /data is not a directory'
  next:
  - use another directory with --data-dir
- level: warning
  subject: datastore
  text: '1 of 3 etcd voters are unreachable: etcd loses quorum if another voter fails'
  next:
  - kelp etcd members
- level: warning
  subject: datastore
  text: 'etcd has 2 voters: it loses quorum if one of them fails'
  cause: another server is joining
  next:
  - kelp etcd members
  - join a third server
- level: problem
  subject: datastore
  text: 'etcd lost quorum: 2 of 3 voters are unreachable'
  next:
  - 'start kelp on the other servers; if they run, this server is cut off: repair its network, and reset nothing'
  - 'only if they are permanently lost, run on a remaining server: systemctl set-environment KELP_CLUSTER_RESET=true; systemctl restart kelp; systemctl unset-environment KELP_CLUSTER_RESET'
- level: problem
  subject: datastore
  text: 'etcd member server-2: has no leader'
  cause: 'it responds, but has no connection to most members: an election is in progress, or 2380/tcp is blocked between servers'
  next:
  - 'on server-2: kelp doctor'
- level: problem
  subject: datastore
  text: etcd raised the alarm <CORRUPT>
  cause: the data of the members differs
  next:
  - kelp snapshot save, then remove the affected server and join it again
- level: problem
  subject: datastore
  text: etcd raised the alarm <NOSPACE>
  cause: the database reached its quota and rejects writes
  next:
  - delete objects that you do not need; kelp frees the space within a minute
- level: problem
  subject: datastore
  text: server server-3 at https://192.0.2.3:6443 runs with older data, as a second cluster
  cause: it was probably restored from a backup of the machine; writes to it do not reach this cluster
  next:
  - 'it steps back and rejoins by itself; if this finding stays, on that server: systemctl stop kelp'
- level: warning
  subject: datastore
  text: 'the database is large: <3.0 GiB>'
  cause: many, large or frequently changed objects
  next:
  - kelp kubectl get --raw /metrics | grep apiserver_resource_objects | sort -g -k2 | tail
- level: problem
  subject: datastore
  text: the datastore does not respond
  cause: '2 of 3 servers do not respond, so etcd has no quorum here: server-2: <i/o timeout>; server-3 accepts connections, but does not respond'
  next:
  - 'start kelp on the other servers; if they run, this server is cut off: repair its network, and reset nothing'
  - 'only if they are permanently lost, run on a remaining server: systemctl set-environment KELP_CLUSTER_RESET=true; systemctl restart kelp; systemctl unset-environment KELP_CLUSTER_RESET'
- level: problem
  subject: datastore
  text: the datastore does not respond
  cause: 'etcd has no leader here, although 1 of 2 other servers respond: an election is in progress, or 2379/tcp and 2380/tcp are blocked between servers'
  next:
  - journalctl -u kelp -n 500 | grep datastore
  - 'on the other servers, which may work without this one: kelp doctor'
- level: problem
  subject: datastore
  text: the datastore does not respond
  cause: the disk of /var/lib/kelp/server/db is full
  next:
  - journalctl -u kelp -n 500 | grep datastore
- level: warning
  subject: datastore
  text: 'the datastore is slow: a read takes 2s'
  cause: 'unknown: the CPUs of this machine are not overloaded now'
  next:
  - kelp check
  - top -b -n 1 | head -n 20
- level: warning
  subject: datastore
  text: 'the datastore is slow: a read takes 400ms'
  cause: 'the network between servers is slow: a round trip takes 200ms; the machine has too little CPU: tasks waited for it 63% of the last 10 seconds'
  next:
  - kelp check
  - top -b -n 1 | head -n 20
- level: warning
  subject: datastore
  text: the datastore is slower than recommended
  cause: 'the disk is slow: 1% of <etcd''s> commits take over 128ms, and the recommended limit is 25ms'
  next:
  - vmstat 1 5
  - kelp check
- level: warning
  subject: datastore
  text: the etcd leader changed 40 times since this server started
  next:
  - kelp etcd members
  - journalctl -u kelp -n 500 | grep datastore
- level: problem
  subject: datastore
  text: this server is cut off from the leader of etcd
  cause: other servers respond, and may work without it
  next:
  - 'on the other servers: kelp doctor'
  - allow 2379/tcp and 2380/tcp between all servers
- level: problem
  subject: datastore directory
  text: 'the disk of /var/lib/kelp/server/db is full: <0 B> free'
  next:
  - 'free some space: no data was lost, and kelp continues by itself'
- level: warning
  subject: disk speed
  text: 'cannot measure the speed of the disk of /var/lib/kelp: <input/output error>'
  next:
  - check dmesg
- level: warning
  subject: disk speed
  text: 'fsync latency on the disk of /var/lib/kelp: median 40ms, p95 120ms; the datastore needs at most 10ms'
  next:
  - 'use an SSD, or see whether other programs keep the disk busy: vmstat 1 5'
- level: unknown
  subject: disk speed
  text: 'not measured reliably, because the machine has too little CPU: the load average is 9.0 with 2 CPUs'
- level: warning
  subject: disk speed
  text: 'the disk of /var/lib/kelp hangs: a write did not finish within 5s'
  next:
  - check dmesg and the storage
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: 'CoreDNS is ready, but its responses do not arrive: <timeout>'
  next:
  - kelp kubectl -n kube-system logs deploy/coredns
  - kelp status --components | grep kube-proxy
  - kelp status --components | grep network
- level: warning
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: 'CoreDNS is starting: it was deployed 3s ago'
  next:
  - kelp kubectl -n kube-system rollout status deploy/coredns --timeout=2m
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: 'an agent cannot read the state of CoreDNS: <i/o timeout>'
  next:
  - 'on a server: kelp doctor'
  - kelp status --components | grep kube-proxy
  - kelp status --components | grep network
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: the Service kube-dns does not exist
  next:
  - systemctl restart kelp, which restores the packaged components
  - kelp kubectl get addons -A
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: CoreDNS is scaled to 0
  next:
  - kelp kubectl -n kube-system scale deploy/coredns --replicas=1
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: no pod of CoreDNS is ready
  next:
  - kelp kubectl -n kube-system get pods -l k8s-app=kube-dns
  - kelp kubectl -n kube-system logs deploy/coredns
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: the Service kube-dns has the address 10.43.0.77, but pods use 10.43.0.10
  next:
  - 'delete that Service: kelp kubectl -n kube-system delete service kube-dns'
  - systemctl restart kelp, which restores the packaged components
- level: problem
  subject: dns
  text: 10.43.0.10 does not resolve kubernetes.default.svc.cluster.local
  cause: the Service kube-dns has no ready endpoints
  next:
  - kelp kubectl -n kube-system get service kube-dns -o jsonpath={.spec.selector}
  - systemctl restart kelp, which restores the packaged components
- level: warning
  subject: dns
  text: 10.43.0.10 took 3s to resolve kubernetes.default.svc.cluster.local
  next:
  - kelp kubectl -n kube-system logs deploy/coredns
  - kelp kubectl -n kube-system top pods
- level: warning
  subject: dns
  text: pods cannot resolve names outside the cluster
  cause: 'no DNS server of this host responds: 192.0.2.10:53'
  next:
  - start that server, allow 53/udp to it, or correct /etc/resolv.conf
  - kelp kubectl -n kube-system logs deploy/coredns
- level: warning
  subject: dns
  text: pods get the address 192.0.2.99 for most names outside the cluster
  cause: the search domain home.test of this host has a wildcard record, and pods try search domains first
  next:
  - remove the record, or remove the search domain from the network settings of the host and re-create the pods
  - 'or set in each pod: dnsConfig: {options: [{name: ndots, value: "1"}]}'
- level: warning
  subject: dns
  text: 'the host resolves names outside the cluster, but pods do not: <server misbehaving>'
  cause: CoreDNS gets no response from the servers in /run/kelp/resolv.conf of its node; pods reach no loopback address and no other IP family
  next:
  - let the DNS cache of the host also listen on the address of the node, or add another server to /etc/resolv.conf
  - kelp kubectl -n kube-system logs deploy/coredns
- level: note
  subject: failover
  text: 997 more machines are single points of failure
  next:
  - kelp doctor -o json
- level: note
  subject: failover
  text: if agent-1 fails
  details:
  - 'all replicas are down for about 30s: the cluster DNS'
- level: warning
  subject: failover
  text: node agent-1 has returned, but is still out of service
  cause: kelp removes the taint when its old pods have stopped, and the restores of its volumes have ended
  next:
  - 'on the leader: journalctl -u kelp -n 500 | grep lost-nodes'
- level: warning
  subject: failover
  text: node agent-1 is declared lost
  details:
  - 'pods that move 5m after Kubernetes taints the node: shop/web-0'
  next:
  - 'for its volumes: kelp node lost agent-1'
- level: warning
  subject: failover
  text: node agent-1 sends no heartbeats, but its machine is up and may still run its pods
  details:
  - 'pods that move in about 4m: shop/web-0'
- level: unknown
  subject: failover
  text: 'single points of failure were not checked: the list of workloads is incomplete'
- level: note
  subject: failover
  text: 'the gateway has no floating address: visitors who use the address of a failed machine get no response'
  next:
  - unless you have a load balancer, set network.loadBalancerAddresses
- level: unknown
  subject: failover
  text: 'the volumes that depend on each machine were not checked: <context deadline exceeded>'
- level: warning
  subject: firewall
  text: 'cannot read all rules of the firewall: <permission denied>'
  next:
  - 'if pods or nodes cannot reach each other, inspect the rules yourself as root: nft list ruleset; iptables-save'
- level: warning
  subject: firewall
  text: the firewall drops packets of <pods> with the policy of chain FORWARD <in table filter> (ufw)
  next:
  - ufw allow from 10.42.0.0/16
- level: warning
  subject: gateway
  text: <nginx> uses 80/tcp and 443/tcp, so kelp's gateway cannot serve sites at the address of this node
  next:
  - stop that program, or give it other ports; if you need no gateway, add gateway to components.disable
- level: problem
  subject: images
  text: imported image shop:1 is missing on all servers
  cause: 'its files may have been damaged, or the cluster may have been restored without its bucket or directory: snapshots contain only the names of images'
  next:
  - 'import its archive again: kelp image import FILE'
  - 'or delete its name from the cluster: kelp image delete shop:1'
- level: problem
  subject: images
  text: imported image shop:1 is missing on all servers that respond
  cause: no response from server-2
  next:
  - start these servers
  - 'import its archive again: kelp image import FILE'
  - 'or delete its name from the cluster: kelp image delete shop:1'
- level: unknown
  subject: images
  text: 'imported image shop:1 was not checked: no server responded in time'
- level: warning
  subject: images
  text: 'imported images that nothing has used for a month: shop:1, shop:2'
  next:
  - 'to delete them from all servers: kelp image delete shop:1 shop:2'
- level: warning
  subject: images
  text: server server-2 lacks the imported image shop:1
  cause: it is copying the image from another server
  next:
  - kelp image list -o wide
- level: warning
  subject: inotify
  text: 'limits per user: 128 instances, 8192 watches; pods that watch files may fail with "too many open files"'
  next:
  - sysctl -w fs.inotify.max_user_instances=1024, and add the settings to /etc/sysctl.d/90-kelp.conf
- level: warning
  subject: kelp
  text: component <apiserver has been> degraded for 3s
  cause: timed out
  next:
  - journalctl -u kelp -n 500 | grep apiserver
- level: problem
  subject: kelp
  text: component <kubelet> failed; the other components keep running
  cause: '<listen tcp :10250: bind: address already in use>'
  next:
  - kelp retries it in 30s, or as soon as its configuration changes
  - journalctl -u kelp -n 500 | grep kubelet
- level: problem
  subject: kelp
  text: component <kubelet is> starting
  cause: it has been starting for 4m
  next:
  - journalctl -u kelp -n 500 | grep kubelet
- level: problem
  subject: kelp
  text: 'kelp does not respond on its status socket: <context deadline exceeded>'
  cause: the systemd unit is active, but the process does not respond
  next:
  - journalctl -u kelp -n 50
  - systemctl restart kelp
- level: problem
  subject: kelp
  text: kelp is not running
  cause: port 6443 (API server) is in use by <socat>
  next:
  - journalctl -u kelp -n 50
  - systemctl start kelp
- level: problem
  subject: kelp
  text: kelp is not running
  cause: this machine has no systemd unit for kelp
  next:
  - 'to run a server in this terminal: kelp server'
  - 'or an agent: kelp agent'
- level: problem
  subject: kelp
  text: kelp is not running
  cause: its systemd unit is active, so it is probably restarting itself, as it does when a second server joins
  next:
  - journalctl -u kelp -n 50
  - 'if that lasts for minutes: systemctl restart kelp'
- level: problem
  subject: kelp
  text: kelp is not running
  cause: it was stopped or never started
  next:
  - systemctl start kelp
  - to recover a cluster on this machine, run kelp snapshot restore before the first start
- level: problem
  subject: kelp
  text: kelp is not running
  cause: it is still starting
  next:
  - journalctl -u kelp -n 50
- level: problem
  subject: kelp
  text: kelp is not running
  cause: the kernel killed it, because the machine or its cgroup has too little memory
  next:
  - journalctl -u kelp -n 50
  - systemctl start kelp
- level: problem
  subject: kelp
  text: kelp is not running
  cause: 'it was stopped; last error: <listen tcp :6443: bind: address already in use>'
  next:
  - systemctl start kelp
  - journalctl -u kelp -n 50
- level: problem
  subject: kelp
  text: kelp is waiting for an address
  cause: 'network.interface: this machine has no interface wg0'
  next:
  - ip address
  - kelp starts by itself when the machine has the address
- level: warning
  subject: kelp
  text: systemd restarted kelp 5 times
  cause: 'write 1.wal: <no space left on device>'
  next:
  - df -h /var/lib/kelp /var/lib/kelp/server/db/sqlite
  - 'free some space: no data was lost, and kelp continues by itself'
  - journalctl -u kelp -n 50
- level: problem
  subject: kelp
  text: the configuration is invalid
  cause: 'config.yaml:3: unknown key "node.tains"; did you mean node.taints?'
  next:
  - correct it; kelp config show prints the settings in effect
- level: problem
  subject: kernel
  text: 'cannot create network namespaces: <operation not permitted>'
  next:
  - run kelp with all capabilities, not in an unprivileged container
- level: problem
  subject: kernel
  text: 'cannot create <veth> interfaces, which pods need: <operation not supported>'
  next:
  - load the module veth
- level: problem
  subject: kernel
  text: 'cannot create <vxlan> interfaces, which the network between nodes needs: <operation not supported>'
  next:
  - load the module vxlan, or choose another --network
- level: problem
  subject: kernel
  text: overlayfs is not available
  next:
  - load the module overlay, or use --snapshotter=native, which needs more disk space
- level: problem
  subject: kernel
  text: the kernel lacks CONFIG_<VETH> (/proc/config.gz), which is needed for <pods>
  next:
  - use a kernel with this option, such as that of a distribution
- level: problem
  subject: kernel log
  text: 'the kubelet needs the kernel''s log: open /dev/kmsg: <no such file or directory>'
  next:
  - in a container such as LXC, pass this device in from the host
- level: problem
  subject: machine
  text: the checks of this machine did not finish
  cause: a disk or a network file system does not respond
  next:
  - dmesg --level=err,warn | tail
- level: warning
  subject: manifests
  text: manifests of server "server-1" no longer exist, but their objects do
  cause: its manifests directory is new or was emptied, or the cluster was restored
  next:
  - to manage the objects again, copy the files to /var/lib/kelp/server/manifests on a server
  - 'to delete all their objects, also namespaces and claims with their data: kelp addon delete web.server-1 db.server-1'
- level: warning
  subject: manifests
  text: manifests of server "server-2" no longer exist, but their objects do
  cause: the server left the cluster
  next:
  - to manage the objects again, copy the files to /var/lib/kelp/server/manifests on a server
  - 'to delete all their objects, also namespaces and claims with their data: kelp addon delete web.server-2'
- level: warning
  subject: manifests
  text: 'objects with data are orphaned: they are no longer in the manifest db.yaml on server "server-1"'
  cause: 'kept for the data of bound claims: <Namespace shop, PersistentVolumeClaim shop/db>'
  next:
  - to manage the objects again, put them back into a manifest
  - 'to delete them, with the data of their claims: kelp addon delete db.server-1.orphaned'
- level: problem
  subject: manifests
  text: mqtt.yaml was not applied
  cause: <no matches for kind> "IngressRouteTCP"
  next:
  - kelp kubectl -n kube-system describe addon <mqtt>
  - 'the gateway has no IngressRouteTCP: use a Service of type LoadBalancer, or a TLSRoute for HostSNI on port 443, or run the real Traefik (examples/addons/traefik.yaml, docs/reference/addons.md#traefik)'
- level: problem
  subject: manifests
  text: shop.yaml is not applied completely yet
  cause: <namespaces "shop" not found>
  next:
  - kelp kubectl -n kube-system describe addon shop
- level: warning
  subject: memory and cpus
  text: <400 MiB> of memory, 1 CPUs; <kelp> server should have at least <512 MiB>
  next:
  - add memory, or disable components with --disable
- level: problem
  subject: network
  text: 'floating address 10.0.0.100 (API) has 2 holders: server-1, agent-1'
  cause: they do not receive each other's ARP or NDP packets
  next:
  - turn off ARP suppression (neigh_suppress) and port isolation between the nodes
- level: problem
  subject: network
  text: floating address 192.0.2.100 (API) is in use by a foreign machine
  cause: its MAC address is 52:54:00:12:34:56
  next:
  - remove the address from that machine and from the range of your DHCP server, or use another address
- level: warning
  subject: network
  text: floating address 192.0.2.100 (API) stays on node server-2, which is not ready
  cause: if that machine is off, a switch or bridge responds in its place
  next:
  - turn off ARP suppression (neigh_suppress) and port isolation between the nodes
- level: problem
  subject: network
  text: no machine has floating address 192.0.2.100 (API)
  cause: no API server in its subnet is ready
  next:
  - kelp status
- level: problem
  subject: network
  text: no machine has floating address 192.0.2.101 (shop/web)
  cause: no ready node is in its subnet or, with externalTrafficPolicy Local, none of them has a ready pod of the Service
  next:
  - kelp kubectl get pods -A -o wide
- level: warning
  subject: network
  text: node agent-1 is unreachable at 10.0.0.9:10250; the API server reaches it through its tunnel
  cause: <i/o timeout>
  next:
  - nothing to do if the node is behind a firewall on purpose
- level: problem
  subject: network
  text: node agent-1 is unreachable at [fd00::9]:10250
  cause: <i/o timeout>
  next:
  - ping fd00::9 -c 3
  - if the machine runs, allow 10250/tcp between nodes in the firewalls
- level: warning
  subject: network
  text: pods reach only some other nodes
  cause: 'pods cannot reach pods of node agent-2: <i/o timeout>'
  next:
  - 'look for other filters and address translations: nft list ruleset; iptables-save; tc qdisc'
- level: note
  subject: network
  text: ports are open although the firewall of this machine denies them
  cause: their packets are forwarded to pods, so <ufw> does not see them
  details:
  - '30080/tcp: node port of Service shop/web'
  next:
  - to close a port, give its Service the type ClusterIP, or remove the hostPort
  - to limit its clients, set loadBalancerSourceRanges
- level: warning
  subject: network
  text: some connections of pods have just begun to fail; a node or a pod may be starting or stopping
  cause: 'pods cannot reach the gateway: <connection refused>'
  next:
  - 'look for other filters and address translations: nft list ruleset; iptables-save; tc qdisc'
- level: warning
  subject: network
  text: <sshd> listens on port 22 of this machine, but other machines do not reach it
  cause: the Service gitea/ssh has this port, and gets the connections
  next:
  - give the process or the Service another port
  - kelp kubectl -n <gitea> describe service <ssh>
- level: problem
  subject: network
  text: the pod network of node agent-1 is unreachable at 10.42.1.0:10250
  cause: 'packets between pods on different nodes are dropped: <i/o timeout>'
  next:
  - 'allow in the firewalls: 8472/udp between nodes'
  - ip route; ip -brief link
- level: problem
  subject: network
  text: the pod network of node agent-1 is unreachable at 10.42.1.0:10250
  cause: 'connections between pods on different nodes fail: <no route to host>'
  next:
  - 'allow in the firewalls: 8472/udp between nodes'
  - ip route; ip -brief link
- level: problem
  subject: network
  text: the pod network of this node is blocked
  cause: 'pods cannot reach DNS: <i/o timeout>'
  next:
  - 'look for other filters and address translations: nft list ruleset; iptables-save; tc qdisc'
- level: warning
  subject: network
  text: this machine cannot announce floating address 192.0.2.100 (API)
  cause: <operation not permitted>
  next:
  - ip address
- level: problem
  subject: nodes
  text: /etc/kelp/registries.yaml is invalid on agent-1
  cause: 'line 4: <mapping values are not allowed in this context>'
  details:
  - agent-1 reports this as input-rejected
  next:
  - 'on agent-1: kelp doctor'
- level: warning
  subject: nodes
  text: agent-1 has components that are not ready
  cause: '<datastore> degraded: the disk is full'
  next:
  - 'on agent-1: kelp doctor'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 20m'
  cause: the machine is down, kelp is not running on it, or the network is interrupted
  next:
  - 'on agent-1: kelp doctor'
  - 'it is declared lost; if it never returns: kelp node evict agent-1'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 5m'
  cause: 'the kubelet accepts connections but cannot update its status: its process does not respond'
  next:
  - 'on agent-1: kelp doctor'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 5m'
  cause: 'the kubelet accepts connections but cannot update its status: only its log says why'
  next:
  - 'on agent-1: kelp doctor'
  - 'on agent-1: journalctl -u kelp-agent -n 500 | grep kubelet'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 5m'
  cause: kelp is running on it, but its kubelet is not
  next:
  - 'on agent-1: kelp status'
  - 'on agent-1: kelp doctor'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 5m'
  cause: the machine is up, but kelp is not running on it
  next:
  - 'on agent-1: systemctl start kelp; kelp doctor'
- level: problem
  subject: nodes
  text: 'node agent-1 is not ready: no heartbeat from its kubelet for over 5m'
  cause: 'the machine is down, or the network to [fd00::9]:10250 is interrupted: <i/o timeout>'
  next:
  - ping fd00::9 -c 3
  - 'on agent-1: kelp doctor'
  - 'if the machine is off and does not return soon: kelp node lost agent-1'
- level: problem
  subject: nodes
  text: node agent-1 reports that it is not ready
  cause: 'there is no pod CIDR for it: all subnets of network.clusterCIDRs are assigned to other nodes'
  next:
  - 'for each machine that no longer exists, delete its Node and pods: kelp kubectl delete node NAME'
  - 'for more nodes: create a new cluster with a larger --cluster-cidr'
- level: problem
  subject: nodes
  text: node agent-1 reports that it is not ready
  cause: 'the pod network is not ready: <container runtime network not ready: cni plugin not initialized>'
  next:
  - 'on agent-1: kelp status'
  - 'on agent-1: journalctl -u kelp-agent -n 50'
  - 'with --network=none: install a CNI plugin'
- level: problem
  subject: nodes
  text: node agent-1 reports that it is not ready
  cause: 'containerd does not respond: <container runtime is down>'
  next:
  - 'on agent-1: kelp status'
  - 'on agent-1: journalctl -u kelp-agent -n 50'
  - 'on agent-1: kelp crictl info'
- level: problem
  subject: nodes
  text: node agent-1 responds to no server
  cause: the machine is down, or the network is interrupted; Kubernetes has not noticed it yet
  next:
  - 'on agent-1: kelp doctor'
- level: problem
  subject: nodes
  text: 'node server-1 has <DiskPressure>: it evicts pods and accepts no new ones'
  cause: <kubelet has disk pressure>
  next:
  - 'on server-1: df -h'
  - 'after you have freed enough, the kubelet still waits five minutes; to skip the wait: on server-1: systemctl restart kelp'
  - 'to delete all images that no container uses, also those that are in no registry: on server-1: kelp crictl rmi --prune'
- level: warning
  subject: nodes
  text: 'node server-1 is cordoned: it accepts no new pods'
  next:
  - kelp kubectl uncordon server-1
- level: problem
  subject: nodes
  text: node server-1 is not ready
  cause: its kubelet has not reported a status yet
  next:
  - 'on server-1: kelp doctor'
- level: problem
  subject: nodes
  text: node server-1 runs v1.33.1, which is too old for v1.37.2+kelp1
  cause: a kubelet may be at most three minor versions older than the API server
  next:
  - upgrade server-1
- level: problem
  subject: nodes
  text: node server-1 runs v1.38.0, which is newer than this server (v1.37.2+kelp1)
  cause: servers must be upgraded before agents
  next:
  - upgrade this server
- level: note
  subject: nodes
  text: 'node <spot> is about to be removed: an autoscaler has scaled it down'
- level: unknown
  subject: nodes
  text: 'not all machines were asked for their problems: no answer came in time'
- level: problem
  subject: nodes
  text: server server-2 does not respond
  cause: <connection refused>
  next:
  - 'on server-2: kelp doctor'
- level: problem
  subject: nodes
  text: 'the API server cannot reach the kubelet of node server-1: kubectl logs, exec and top fail'
  cause: the node has no tunnel to this server
  next:
  - 'on server-1: kelp status --components | grep tunnel'
  - journalctl -u kelp -n 500 | grep egress-selector
- level: problem
  subject: nodes
  text: 'the API server rejects the heartbeats of nodes, so they are not ready: server-1, agent-1'
  cause: '<Internal error occurred: failed calling webhook "all.guard.test": failed to call webhook: Post "https://guard.guard.svc:443/": connection refused>'
  next:
  - 'solve the problem of the API server first: the kubelets are running'
- level: problem
  subject: nodes
  text: the cluster has no nodes, so no pods can run
  cause: 'the kubelet of this server has not registered its node: the kubelet is running but cannot update its status; its log says why'
  next:
  - journalctl -u kelp -n 500 | grep kubelet
  - kelp token create, then kelp agent on another machine
- level: problem
  subject: nodes
  text: the cluster has no nodes, so no pods can run
  cause: this server runs no pods (components.disableAgent), and no agent is registered
  next:
  - kelp token create, then kelp agent on another machine
- level: problem
  subject: nodes
  text: the cluster has no nodes, so no pods can run
  cause: kelp is not running on this machine
  next:
  - solve the problem of kelp first
- level: unknown
  subject: nodes
  text: the problems of agent-1 were not checked
  cause: 'it gave no report: no answer came in time'
  next:
  - 'on agent-1: kelp doctor'
- level: problem
  subject: nodes
  text: 'two machines use the name agent-1: the registered one at 192.0.2.11, and another one at 192.0.2.12'
  cause: the other machine probably has a copy of the disk; kelp rejects it, and the registered machine is not affected
  next:
  - 'on the other one: kelp doctor'
- level: problem
  subject: other software
  text: another process listens on /run/kelp/containerd/containerd.sock, which containerd needs
  next:
  - find it with ss -xlp, and stop it
- level: problem
  subject: other software
  text: k3s is running (process 812) and conflicts with kelp over ports, /var/lib/kubelet and the network
  next:
  - 'to take its applications and volumes along, first follow docs/migrate.md; to only stop it and keep its data: systemctl disable k3s, then k3s-killall.sh'
- level: problem
  subject: packet filter
  text: kube-proxy needs iptables, because Linux 5.10 is older than 5.13
  next:
  - install iptables
- level: warning
  subject: packet filter
  text: 'kube-proxy will use iptables, because nftables does not work: nft is not installed'
  next:
  - 'install nftables: it is faster, and pods with network policies do not start without it'
- level: problem
  subject: packet filter
  text: 'neither nft nor iptables works: nft is not installed'
  next:
  - install nftables
- level: problem
  subject: packet filter
  text: 'the kernel rejects the nftables rules of kube-proxy: <No such file or directory>'
  next:
  - load the module nft_numgen, or use a kernel with CONFIG_<NFT_NUMGEN>
- level: note
  subject: pods
  text: '1 of 1 pods are not ready yet: shop/web'
- level: note
  subject: pods
  text: <Deployment shop/web has something that may explain its failure>
  cause: in ConfigMap <site>, <DB>_HOST is <mysql>, but the namespace <shop> has no Service <mysql>
- level: note
  subject: changes
  text: an application in the namespace <shop> was changed recently
- level: unknown
  subject: pods
  text: 1 of 3 pods are on unreachable nodes
  next:
  - 'to see which nodes are unreachable: kelp status'
- level: note
  subject: pods
  text: CronJob shop/dump has a broken reference that is optional or not in use
  cause: PersistentVolumeClaim <dumps> does not exist
- level: problem
  subject: pods
  text: CronJob shop/dump has finished none of its last runs
  cause: concurrencyPolicy is Replace, so a run is deleted if it lasts until the next one
  next:
  - kelp kubectl -n shop describe cronjob <dump>
- level: problem
  subject: pods
  text: CronJob shop/dump skips its runs
  cause: Job dump-29412 has not finished after 3d, and concurrencyPolicy is Forbid
  next:
  - 'to end the Job, and delete it with its pods: kelp kubectl -n shop delete job dump-29412'
  - to end runs that hang, set activeDeadlineSeconds in the jobTemplate
- level: problem
  subject: pods
  text: CronJob shop/dump starts runs that do not finish
  cause: 4 Jobs are active; Job dump-29412 has not finished after 3d
  next:
  - 'to end the Job, and delete it with its pods: kelp kubectl -n shop delete job dump-29412'
  - to end runs that hang, set activeDeadlineSeconds in the jobTemplate
- level: warning
  subject: pods
  text: CronJob shop/dump will fail at its next run
  cause: PersistentVolumeClaim <dumps> does not exist
  next:
  - create the PersistentVolumeClaim, or correct its name
- level: warning
  subject: pods
  text: DaemonSet kube-system/kube-vip does not run on all servers
  cause: it selects node-role.kubernetes.io/master=true as in k3s, but servers of kelp have node-role.kubernetes.io/control-plane with an empty value
  next:
  - 'change the selector, or: kelp kubectl label nodes --overwrite -l node-role.kubernetes.io/control-plane node-role.kubernetes.io/master=true'
- level: problem
  subject: pods
  text: Deployment shop/web has no ready pod
  cause: pod shop/web-0 is on the unreachable node agent-1
  next:
  - kelp kubectl -n shop describe deployment web
- level: warning
  subject: pods
  text: Deployment shop/web keeps getting the event Unhealthy (12 times in 20m, last 30s ago)
  cause: '<Readiness probe failed: context deadline exceeded>'
  next:
  - if the application is only slow, raise timeoutSeconds of the probe, or its limit of CPU
  - kelp kubectl -n shop get events --sort-by=.lastTimestamp
- level: problem
  subject: pods
  text: Deployment shop/web keeps losing its pods (5 times in 20m, last 2m ago)
  cause: 'Evicted: <Pod ephemeral local storage usage exceeds the total limit of containers 1Gi.>'
  next:
  - raise the limit or the request that the cause names, or let the application use less; files belong in a claim
  - kelp kubectl -n shop get events --sort-by=.lastTimestamp
- level: warning
  subject: pods
  text: Deployment shop/web has lost a pod
  cause: node server-1 evicted it for lack of <memory>
  next:
  - solve the shortage of the node first
- level: problem
  subject: pods
  text: Deployment shop/web is at or near its limit of processes
  cause: 'pod web-0: it uses 1500 processes and threads, and the limit of the pod is 1500'
  next:
  - find out why it starts so many; if it needs them, set podPidsLimit of the kubelet, and replace the pod
- level: problem
  subject: pods
  text: 'node server-1 ran out of memory: Deployment shop/web used <1.0 GiB>'
  cause: the kubelet evicted pod shop/web-0 80s ago
  next:
  - let it use less, give it resources.limits.memory, or add memory
- level: problem
  subject: pods
  text: 'node server-1 ran out of memory: Deployment shop/web probably used the most'
  cause: the kernel killed a container of pod shop/web-0 80s ago
  next:
  - let it use less, give it resources.limits.memory, or add memory
- level: problem
  subject: pods
  text: 'node server-1 ran out of processes: Deployment shop/web used the most'
  cause: 'pod web-0: it used 1400 of the 2250 processes and threads that the node has for all pods; kelp has stopped its largest container, and limited the pod to 700'
  next:
  - find out why it starts so many; if it needs them, set podPidsLimit of the kubelet, and replace the pod
- level: warning
  subject: pods
  text: HorizontalPodAutoscaler shop/web does not scale
  cause: <missing request for cpu in container app>
  next:
  - kelp kubectl -n shop describe hpa web
- level: problem
  subject: pods
  text: Job shop/dump has failed
  cause: <Job has reached the specified backoff limit>
  next:
  - kelp kubectl -n shop logs -l batch.kubernetes.io/job-name=dump
  - 'to delete the Job with its pods: kelp kubectl -n shop delete job <dump>'
- level: warning
  subject: pods
  text: ReplicaSet shop/web will not start again
  cause: PersistentVolumeClaim <data> does not exist
  next:
  - create the PersistentVolumeClaim, or correct its name
- level: problem
  subject: pods
  text: StatefulSet shop/db has 0 of 1 pods
  cause: its controller has not created the others
  next:
  - kelp kubectl -n <shop describe statefulset> db
- level: problem
  subject: pods
  text: StatefulSet shop/db has no ready pod
  cause: pod shop/db-0 uses the claim shop/db, which is on the dead disk of node agent-1
  next:
  - kelp kubectl -n <shop describe statefulset> db
- level: problem
  subject: pods
  text: 'pod shop/db-0: container <app> cannot pull its image'
  cause: the pod still has an old template of StatefulSet <db>, and Kubernetes has not replaced it
  details:
  - 'with the old template: postgres:177 does not exist in the registry: not found'
  next:
  - 'to delete the pod with its logs and emptyDirs, but not its claims: kelp kubectl -n shop delete pod db-0'
- level: problem
  subject: pods
  text: 'pod shop/dump-x7k2p: container <app> has failed, but container <proxy> keeps the pod running'
  cause: it exited with status 1 (Error)
  next:
  - kelp kubectl -n shop logs dump-x7k2p -c app
  - 'to let a sidecar end with the pod, make it an init container with restartPolicy: Always'
- level: warning
  subject: pods
  text: 'pod shop/gitea-0: container <app> runs again after 4 restarts'
  cause: it exited with status 1
  next:
  - kelp kubectl -n shop logs gitea-0 -c app --previous
- level: problem
  subject: pods
  text: pod shop/web is Pending on node server-1
  cause: the node is not ready
  next:
  - solve the problem of the node first
- level: problem
  subject: pods
  text: pod shop/web cannot start again on node server-1
  cause: Secret <login> does not exist
  next:
  - create the Secret, or correct its name
  - kelp kubectl -n shop describe pod web
- level: warning
  subject: pods
  text: pod shop/web is Pending on node server-1 for 3m
  cause: 'no event says why: the node may still be pulling images'
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: 'PersistentVolumeClaim <data> is not bound: it has no StorageClass, and there is no default one (available: local-path)'
  next:
  - 'make one the default: kelp kubectl annotate storageclass CLASS storageclass.kubernetes.io/is-default-class=true --overwrite'
  - kelp kubectl -n shop describe pvc data
  - kelp kubectl -n shop describe pod web
- level: warning
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: it has scheduling gates
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: it requests the scheduler "<mine>", which did not process it
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: the scheduler did not process it
  next:
  - kelp status --components | grep scheduler
  - journalctl -u kelp -n 500 | grep scheduler
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: 'PersistentVolumeClaim <data> is not bound: StorageClass "<fast>" does not exist (available: local-path)'
  next:
  - install the storage driver that provides this StorageClass, or re-create the claims with another class
  - kelp kubectl -n shop describe pvc data
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: '1 node cordoned: server-1; insufficient <cpu> on 2 nodes (requested 100, largest node has 2)'
  next:
  - kelp kubectl uncordon NODE
  - request less, or add a node; kelp kubectl describe nodes | grep -A 8 'Allocated resources'
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: '1 node with untolerated taints: for=gpu:NoSchedule on server-1'
  next:
  - remove the taint with kelp kubectl taint node NODE KEY-, or add a toleration
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: '1 node excluded by node selector or affinity: disk=ssd'
  next:
  - kelp kubectl get nodes --show-labels, then label a node or change the pod
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: 1 node where the host port is in use
  next:
  - use another hostPort, or fewer pods
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web is Pending: it has no node'
  cause: 2 nodes excluded by pod anti-affinity
  next:
  - add a node, or relax the anti-affinity
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: pod shop/web is stuck in Terminating
  cause: 'its finalizers were not removed: example.test/hold'
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: pod shop/web is stuck in Terminating
  cause: its containers do not stop
  next:
  - kelp kubectl -n shop describe pod web
  - 'on server-1: kelp status'
- level: warning
  subject: pods
  text: pod shop/web waits for its init container <wait>
  cause: it has been running for 60m
  next:
  - kelp kubectl -n shop logs web -c wait --tail=20
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web-0 is Pending: its volume is on node agent-1'
  cause: that node is unreachable
  next:
  - 'if the machine is off and does not return soon: kelp node lost agent-1'
- level: problem
  subject: pods
  text: 'pod shop/web-0: container <app> is in a crash loop (4 restarts)'
  cause: 'it could not be started: <exec: "serve": executable file not found in $PATH>'
  next:
  - kelp kubectl -n shop logs web-0 -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web-0: container <app> runs, but is not ready'
  cause: the <readinessProbe> of container <app> uses port 80, but the pod listens only on 8080
  next:
  - use the port of the application in the probe, or find out why the application does not open that port
- level: note
  subject: pods
  text: <Deployment> shop/notes keeps data outside its claim, where it has no backup and a restart can delete it
  cause: container <app> has written <2.9 MiB> to /app/data, while claim <data> with the mountPath /app/backend/data is empty
  next:
  - if that data must last, copy or dump it first, because a change of the pod deletes it; then mount the claim at /app/data
- level: note
  subject: pods
  text: the files and variables of containers were not checked on agent-1
  cause: no answer came in time
- level: note
  subject: pods
  text: the files and variables of containers were not checked in shop/web-0
  cause: their node has not finished in time
- level: problem
  subject: pods
  text: 'pod shop/web-0: container <app> is in a crash loop (4 restarts)'
  cause: its postStart hook has failed, so the kubelet has stopped it
  next:
  - kelp kubectl -n shop logs web-0 -c app --previous
- level: note
  subject: network
  text: NetworkPolicy shop/api rejects connections from <Deployment> shop/worker to port 8080/tcp of <Deployment> shop/api (at least 16 attempts)
  cause: an <ingress> rule allows the port 80 of Service <api>, but policies need the port of the pod, which is 8080
  next:
  - kelp kubectl -n shop describe networkpolicy <api>
- level: note
  subject: pods
  text: ServiceAccount shop/default of <Deployment> shop/watcher is not allowed to <list pods> at the cluster scope (at least 40 attempts)
  next:
  - if it needs that permission, check the rules of its role, and that a ClusterRoleBinding has the name and the namespace of this ServiceAccount in its subjects
  - kelp kubectl -n shop auth can-i --list --as=system:serviceaccount:shop:default
- level: unknown
  subject: network
  text: 'the connections that NetworkPolicies reject were not checked on node <agent-1>: <nft list tables inet: exit status 1>'
  next:
  - 'on agent-1: kelp status'
- level: problem
  subject: pods
  text: 'pod shop/web-0: container <app> is in a crash loop (7 restarts)'
  cause: 'NetworkPolicy shop/out rejects connections from <Deployment> shop/web to the cluster DNS on port 53/udp (at least 16 attempts): the <egress> rules allow only other ports for these connections'
  details:
  - it exited with status 1
  next:
  - kelp kubectl -n shop describe networkpolicy <out>
  - 'if it needs DNS, add this rule to spec.egress: {"to":[{"namespaceSelector":{"matchLabels":{"kubernetes.io/metadata.name":"kube-system"}},"podSelector":{"matchLabels":{"k8s-app":"kube-dns"}}}],"ports":[{"port":53,"protocol":"UDP"},{"port":53,"protocol":"TCP"}]}'
  - kelp kubectl -n shop logs web-0 -c app --previous
- level: warning
  subject: pods
  text: 'pod shop/web-0: container <app> was restarted 8m ago, and 3 times in all'
  cause: 'OOMKilled: it used more memory than its limit of 256Mi'
  next:
  - raise resources.limits.memory, or let the application use less
  - kelp kubectl -n shop logs web-0 -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> cannot pull its image'
  cause: 'registry.example.com/a:1: the registry requires credentials, or the repository does not exist: <401 Unauthorized>'
  next:
  - add credentials to /etc/kelp/registries.yaml, or an imagePullSecret to the pod
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> cannot pull its image'
  cause: 'registry.example.com/a:1: the registry is unreachable from node server-1: <dial tcp: lookup registry.example.com: no such host>'
  next:
  - check the network of the node, or configure a mirror in /etc/kelp/registries.yaml
  - or run kelp image import FILE on a server, or copy an archive of the image to /var/lib/kelp/images on server-1
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> cannot pull its image'
  cause: 'registry.example.com/a:1: the certificate of the registry is not trusted: <x509: signed by unknown authority>'
  next:
  - add its CA to /etc/kelp/registries.yaml
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> cannot pull its image'
  cause: 'registry.example.com/a:1 does not exist in the registry: not found'
  next:
  - correct its name or tag
  - or run kelp image import FILE on a server, or copy an archive of the image to /var/lib/kelp/images on server-1
- level: problem
  subject: pods
  text: 'pod shop/web: container <app cannot start> (ErrImageNeverPull)'
  cause: image registry.example.com/a:1 is not on the node, and imagePullPolicy is Never
  next:
  - run kelp image import FILE on a server, or copy an archive of the image to /var/lib/kelp/images on server-1
- level: problem
  subject: pods
  text: 'pod shop/web: container <app cannot start> (InvalidImageName)'
  cause: '"registry.example.com/a:1" is not a valid image name'
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web: container <app cannot start> (RunContainerError)'
  cause: 'volume <tls> cannot be mounted at /etc/app/tls: that is inside the read-only volume <config> at /etc/app'
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: 'pod shop/web: container <app cannot start> (RunContainerError)'
  cause: 'volume <config> cannot be mounted at /etc/app/app.conf: a file is mounted over a directory, or a directory over a file; a single file needs a subPath that exists in the volume'
  next:
  - kelp kubectl -n shop describe pod web
- level: warning
  subject: pods
  text: 'pod shop/web: container <app> crashed and is being restarted'
  cause: it exited with status 3
  next:
  - kelp kubectl -n shop logs web -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> is in a crash loop (4 restarts)'
  cause: 'it exited with status 0 after: <Liveness probe failed: HTTP probe failed with statuscode: 500>'
  next:
  - kelp kubectl -n shop logs web -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> is in a crash loop (4 restarts)'
  cause: 'it exited with status 0: keep its command in the foreground, or use a Job'
  next:
  - kelp kubectl -n shop logs web -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> is in a crash loop (7 restarts)'
  cause: 'OOMKilled: node server-1 ran out of memory for pods; the container has no limit'
  next:
  - 'see what uses the memory, then set limits or add memory: kelp kubectl top pods -A --sort-by=memory'
  - kelp kubectl -n shop logs web -c app --previous
- level: problem
  subject: pods
  text: 'pod shop/web: container <app> runs, but is not ready'
  cause: '<Readiness probe failed: HTTP probe failed with statuscode: 404>'
  details:
  - '<readiness> probe: GET /healthz <with> HTTP on port 8080, after 0s and every 10s, with a timeout of 1s; it may fail 3 times'
  next:
  - kelp kubectl -n shop logs web -c app
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: pods
  text: <replicaset> shop/web-5d4f cannot create pods
  cause: '<exceeded quota: small, requested: cpu=1, used: cpu=1, limited: cpu=1>'
  next:
  - kelp kubectl -n shop get events --field-selector=reason=FailedCreate
  - kelp kubectl -n shop describe resourcequota
- level: warning
  subject: pods
  text: the last run of CronJob shop/dump has not succeeded
  cause: Kubernetes has deleted its Job
  next:
  - kelp pod-logs -n shop <cronjob/dump>
- level: problem
  subject: pods
  text: the rollout of Deployment shop/web is stuck
  cause: pod shop/web-0 is Pending on node server-1 for 8m29s
  next:
  - kelp kubectl -n shop describe deployment web
- level: problem
  subject: port 6443
  text: port 6443 (API server) is in use by <socat>
  next:
  - stop it
- level: warning
  subject: ports
  text: 'cannot list the ports in use: open /proc/net/tcp: <permission denied>'
- level: problem
  subject: ports
  text: ports 6443, 10250 are in use by kube-apiserver
  next:
  - stop it; it may be another Kubernetes distribution
- level: warning
  subject: proxy
  text: 'this shell has the proxy http://proxy.example.com:3128, but the running kelp has none: image pulls do not use it'
  next:
  - if they should, add HTTPS_PROXY to /etc/kelp/kelp.env and restart kelp
- level: warning
  subject: proxy
  text: a variable for the HTTP proxy is not a URL such as http://proxy.example:3128
  next:
  - 'correct it; in a password, write #, /, ? and % as %23, %2F, %3F and %25'
- level: problem
  subject: root
  text: this command requires root
  next:
  - use sudo
- level: problem
  subject: security modules
  text: the AppArmor profile of this container does not let runc change the kernel settings of pods, so no pod can start
  next:
  - on the host of the container, upgrade to lxc-pve 6.0.5-2 or Incus 6.19, or correct the profile; then restart the container
- level: warning
  subject: security modules
  text: 'AppArmor is enabled, but apparmor_parser is missing: containers run without a profile'
  next:
  - install the package apparmor
- level: warning
  subject: security modules
  text: 'SELinux is enforcing, but kelp does not label containers: it does not confine pods, and seLinuxOptions have no effect'
  next:
  - restrict pods with Pod Security Admission and seccomp; kelp is not tested with SELinux
- level: problem
  subject: services
  text: HelmChartConfig kube-system/traefik does not work as written
  cause: kelp ignores service.type
  next:
  - kelp kubectl -n kube-system describe helmchartconfig traefik
- level: warning
  subject: services
  text: Ingress shop/web cannot use its certificate for www.shop.test
  cause: the certificate in the Secret shop/tls is only for shop.test
  next:
  - kelp kubectl -n shop describe ingress web
- level: warning
  subject: services
  text: Ingress shop/web lacks its certificate, so the gateway uses a certificate of its own, and 2 more like this
  cause: cert-manager has put no valid certificate into the Secret shop/tls
  next:
  - 'check the name of its issuer, and the Certificate: kelp kubectl -n shop describe certificates'
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: the cluster has no IngressClass, so no ingress controller is installed
  next:
  - install an ingress controller that provides the class
  - kelp kubectl get ingressclasses
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: the Service of the gateway has no address
  next:
  - kelp kubectl -n kelp-gateway describe service gateway
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: IngressClass "<traefik>" does not exist, and the cluster has no other IngressClass
  next:
  - kelp creates its class again within a minute, unless a webhook or a policy rejects it
  - kelp kubectl get ingressclasses
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: 'it has no ingressClassName, and no IngressClass is the default (available: <nginx>)'
  next:
  - kelp kubectl -n shop patch ingress web --type=merge -p '{"spec":{"ingressClassName":"CLASS"}}'
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: no running pod looks like the controller k8s.io/ingress-nginx of IngressClass <nginx>
  next:
  - 'to serve the class to some clients, or with --from all: kelp ingress serve nginx --like nginx --from CIDR --take-over'
  - install or start the controller
  - kelp kubectl describe ingressclass nginx
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: the gateway of kelp is not deployed
  next:
  - kelp kubectl -n kube-system describe addon gateway
  - kelp status --components | grep packaged-components
- level: problem
  subject: services
  text: Ingress shop/web is not served
  cause: the gateway has an address, but the component ingress has not assigned it
  next:
  - kelp status --components | grep ingress
  - journalctl -u kelp -n 500 | grep ingress
- level: problem
  subject: services
  text: IngressRoute shop/web cannot serve some or all requests
  cause: the Secret <users> does not exist
  next:
  - kelp kubectl -n <shop describe ingressroute> web
- level: warning
  subject: services
  text: <MetalLB> runs beside servicelb, in pod metallb-system/speaker-x7k2p
  cause: both assign addresses to Services of type LoadBalancer without a loadBalancerClass, and may announce the same addresses
  next:
  - remove MetalLB, and set network.loadBalancerAddresses and api.virtualAddress instead
  - or add servicelb to components.disable
- level: warning
  subject: services
  text: Service shop/broker refuses connections
  cause: its targetPort is 1883, but pod broker-0 does not listen on any <TCP> port that other pods can reach
  next:
  - kelp kubectl -n shop logs broker-0
  - 'set the port of the application: kelp kubectl -n shop patch service <broker> --type=json -p ''[{"op":"replace","path":"/spec/ports/0/targetPort","value":PORT}]'''
- level: warning
  subject: services
  text: Service shop/broker refuses connections
  cause: pod broker-0 listens on port 1883, but only on localhost
  next:
  - configure the application to listen on all addresses (0.0.0.0)
  - kelp kubectl -n shop logs broker-0
- level: warning
  subject: services
  text: Service shop/broker refuses connections
  cause: its targetPort is 1883, but pod broker-0 listens only on 80, 443
  next:
  - kelp kubectl -n shop logs broker-0
  - 'set the port of the application: kelp kubectl -n <shop> patch service <broker> --type=json -p ''[{"op":"replace","path":"/spec/ports/0/targetPort","value":PORT}]'''
- level: warning
  subject: services
  text: Service shop/postgres refuses connections
  cause: pod postgres-0 listens on port 5432 only with IPv6, but the Service uses IPv4
  next:
  - configure the application to listen on all addresses (0.0.0.0)
  - kelp kubectl -n shop logs postgres-0
- level: warning
  subject: services
  text: Service shop/broker refuses connections
  cause: its targetPort is 1883, but pod broker-0 does not listen on that port
  next:
  - kelp kubectl -n shop logs broker-0
- level: warning
  subject: services
  text: Service shop/broker refuses connections
  cause: its selector app=brokr matches no pod
  next:
  - kelp kubectl -n shop get pods --show-labels
- level: warning
  subject: services
  text: Service shop/broker refuses connections from outside the cluster
  cause: NetworkPolicy shop/default-deny does not admit them
  next:
  - kelp kubectl -n shop describe networkpolicy default-deny
  - add an ingress rule for the targetPort of the Service, with an ipBlock for the addresses of its clients
- level: warning
  subject: services
  text: Service home/nas refuses connections
  cause: the Service has no selector and no EndpointSlice
  next:
  - add a selector, or an EndpointSlice with the label kubernetes.io/service-name=nas; if an operator or a Git controller should create it, check that controller
- level: warning
  subject: services
  text: Service shop/web has the address 192.0.2.1 instead of the address that it requests
  cause: the service requests the address 192.0.2.50, which network.loadBalancerAddresses does not contain. Add the address to that setting
  next:
  - kelp kubectl -n <shop> describe service <web>
- level: problem
  subject: services
  text: Service shop/web of type LoadBalancer has no address
  cause: the component servicelb is disabled, and no other controller has assigned an address
  next:
  - remove servicelb from components.disable, or install another load balancer
  - kelp kubectl -n shop describe service web
- level: problem
  subject: services
  text: Service shop/web of type LoadBalancer has no address
  cause: its loadBalancerClass metallb.io/x belongs to another controller, which has not assigned an address
  next:
  - install or check this controller, or re-create the Service without loadBalancerClass
  - kelp kubectl -n shop describe service web
- level: problem
  subject: services
  text: Service shop/web of type LoadBalancer has no address
  cause: no node is ready and without the label node.kubernetes.io/exclude-from-external-load-balancers
  next:
  - kelp kubectl get nodes --show-labels
- level: problem
  subject: services
  text: Service shop/web of type LoadBalancer has no address
  cause: its externalTrafficPolicy is Local, and no node with a free port has a ready pod of the Service
  next:
  - kelp kubectl -n shop get endpointslices -l kubernetes.io/service-name=web
  - kelp kubectl -n shop describe service web
- level: problem
  subject: services
  text: browsers reject https://app.example.com, because it has only a certificate of the internal CA
  cause: no such host (<dns>)
  next:
  - check that app.example.com resolves to the nodes, and that https://acme.example.com can reach them on port 80; a site on a LAN needs gateway.acme.dns
  - 'kelp tries again at 2026-01-02T12:00:00Z; to try now, delete the certificate of the internal CA: kelp kubectl -n kelp-gateway delete secret automatic-certificate-1'
- level: warning
  subject: services
  text: git.example.com (and 1 other name) is partly down (503)
  cause: Deployment shop/api keeps crashing
  details:
  - Ingress shop/gitea
  next:
  - kelp kubectl -n shop describe service api
- level: warning
  subject: services
  text: git.example.com is down (503)
  cause: Deployment shop/gitea cannot pull the image registry.example.com/a:1
  details:
  - Ingress shop/gitea
  next:
  - kelp kubectl -n shop describe service <gitea>
- level: problem
  subject: services
  text: shop.example.com cannot check the logins of its visitors
  cause: Service auth/login does not exist
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe ingress web
- level: problem
  subject: services
  text: shop.example.com cannot be reached
  cause: no pod of the gateway is ready
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n kelp-gateway describe pods
- level: problem
  subject: services
  text: shop.example.com cannot be reached
  cause: the gateway has none of its listeners
  details:
  - HTTPRoute shop/web
  next:
  - kelp kubectl -n shop describe httproute.gateway.networking.k8s.io web
- level: problem
  subject: services
  text: shop.example.com does not answer its visitors
  cause: '9 of its last 9 requests failed: the application has sent no response in time'
  details:
  - Ingress shop/web
  next:
  - find out what it waits for, such as a lock in its database, another service, or a free worker
- level: problem
  subject: services
  text: shop.example.com does not get its requests
  cause: 'Ingress shop/old takes the requests for shop.example.com/: it matches them too, and is older'
  details:
  - Ingress shop/web
  next:
  - give one of the two routes another host or path
- level: problem
  subject: services
  text: shop.example.com does not get its requests
  cause: 'IngressRoute shop/old takes the requests for shop.example.com/: its rule has a higher priority'
  details:
  - IngressRoute shop/web
  next:
  - give one of the two routes another host or path
- level: problem
  subject: services
  text: shop.example.com does not get its requests
  cause: 'TLSRoute shop/mail takes the TLS connections for shop.example.com: a route that passes them on cannot share its host'
  details:
  - Ingress shop/web
  next:
  - give one of the two routes another host
- level: warning
  subject: services
  text: nas.example.com failed 2 of its requests in the last 10 minutes
  cause: the gateway reports backend-refused (nothing listened on the port of the backend); the Service home/nas has no pods, and forwards to 192.0.2.7:8006
  details:
  - Ingress home/nas
  next:
  - kelp kubectl -n kelp-gateway logs -l app.kubernetes.io/name=gateway --tail=50
  - 'check the server at that address, or correct the address: kelp kubectl -n <home> get endpointslices -l kubernetes.io/service-name=nas'
- level: warning
  subject: services
  text: nas.example.com failed 2 of its requests in the last 10 minutes
  cause: the gateway reports backend-name (the external name of the Service does not resolve); the Service home/nas has an external name, and forwards to nas.lan:5000
  details:
  - Ingress home/nas
  next:
  - check that server, and that the DNS servers of the nodes resolve its name to an address outside the cluster
- level: problem
  subject: services
  text: nas.example.com is down (503)
  cause: the Service home/nas has <the TCP port "http">, but its EndpointSlices have only <a TCP> port without a name
  details:
  - Ingress home/nas
  next:
  - give the port the same name and protocol in the Service and in its EndpointSlice or Endpoints
- level: warning
  subject: services
  text: shop.example.com failed 3 of its requests in the last 10 minutes
  cause: the gateway reports backend-tls (it connects with TLS, but the application has none, or an untrusted certificate)
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n kelp-gateway logs -l app.kubernetes.io/name=gateway --tail=50
- level: warning
  subject: services
  text: shop.example.com fails many requests, but other paths have worked
  cause: 20 of its last 30 requests failed with the status 500
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com fails most of its requests
  cause: it may fail because <DB>_HOST is <localhost>, but that address reaches only the pod itself
  details:
  - 30 of its last 30 requests failed with the status 500
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com fails most of its requests
  cause: it may fail because <DB>_HOST is <mysql>, but the namespace <shop> has no Service <mysql>
  details:
  - 30 of its last 30 requests failed with the status 500
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com fails most of its requests
  cause: it may fail because <DB>_HOST is db:3306, but that Service has no port 3306
  details:
  - 30 of its last 30 requests failed with the status 500
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com fails most of its requests
  cause: 'it may fail because <DB>_HOST is db.shop.svc, but that Service has no ready pod: Deployment shop/db is scaled to 0'
  details:
  - 30 of its last 30 requests failed with the status 500
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com fails most of its requests
  cause: 30 of its last 30 requests failed with the status 500; the pod's page for / says "<Error establishing a database connection>"
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: warning
  subject: services
  text: shop.example.com has a rule without effect, although its Service gets the requests
  cause: 'Ingress shop/old takes the requests for shop.example.com/api: its pattern for the path matches them first'
  details:
  - Ingress shop/web
  next:
  - give one of the two routes another host or path
- level: note
  subject: services
  text: shop.example.com has answered 9 requests in a row with the status 404
  cause: the requests reach the application, which sends this status
  details:
  - Ingress shop/web
  next:
  - if these pages should exist, compare the paths and rewrites of the site with the paths that the application serves
  - kelp kubectl -n shop describe ingress web
- level: note
  subject: services
  text: shop.example.com has failed some of its requests
  cause: 2 of its last 30 requests failed with the status 500
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: warning
  subject: services
  text: shop.example.com has recently failed a request for its home page
  cause: a recent request failed with the status 500
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web-0 --all-containers
- level: problem
  subject: services
  text: shop.example.com is down (502)
  cause: the Service shop/web has the targetPort 8080, but pod <web> does not listen there, or only on localhost
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web
  - 'set the port of the application: kelp kubectl -n shop patch service web --type=json -p ''[{"op":"replace","path":"/spec/ports/0/targetPort","value":PORT}]'''
- level: problem
  subject: services
  text: shop.example.com is down (502)
  cause: NetworkPolicy shop/closed does not admit the gateway, which runs in the namespace kelp-gateway
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe networkpolicy closed
- level: warning
  subject: services
  text: shop.example.com is down (503)
  cause: Deployment shop/web is scaled to 0
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop scale deployment web --replicas=1
- level: warning
  subject: services
  text: shop.example.com is down (503)
  cause: Deployment shop/web is not ready yet
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe service web
- level: problem
  subject: services
  text: shop.example.com is down (503)
  cause: the Service shop/web has the targetPort <http>, but pod <web> has no port with this name
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web
  - 'use the port that the pod declares: kelp kubectl -n shop patch service web --type=json -p ''[{"op":"replace","path":"/spec/ports/0/targetPort","value":8080}]'''
- level: problem
  subject: services
  text: shop.example.com is down (503)
  cause: the Service shop/web has the selector app=wbe, which matches no pod
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop get pods --show-labels
  - 'if it is for the pods that have no Service: kelp kubectl -n shop set selector service web app=web'
- level: warning
  subject: services
  text: shop.example.com is down (503)
  cause: Deployment shop/web runs, but fails its readiness probe
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe service web
- level: warning
  subject: services
  text: shop.example.com is down (503)
  cause: the Service shop/web has no ready pod
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe service web
- level: warning
  subject: services
  text: shop.example.com is not served at all addresses
  cause: port 443/TCP is in the node port range 80-32767, and the service's nodePort is not 443
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n kelp-gateway describe service gateway
- level: problem
  subject: services
  text: shop.example.com redirects its visitors in a loop
  cause: '9 of its last 9 requests failed: a page redirects to its own URL with the status 301'
  details:
  - Ingress shop/web
  next:
  - if the application insists on HTTPS, let it trust the header X-Forwarded-Proto, because the gateway ends TLS
  - otherwise check its base URL, and the redirects and rewrites of the site
- level: note
  subject: services
  text: shop.example.com rejected 2 of its requests in the last 10 minutes
  cause: the gateway reports body-too-large (the body exceeds the size limit of the site)
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop describe ingress web
- level: problem
  subject: services
  text: shop.example.com shares its port with a pod
  cause: pod proxy/caddy-0 has the hostPort 443, which may take the requests for 192.0.2.1 from the gateway
  details:
  - Ingress shop/web
  next:
  - remove the hostPort, and give that application an Ingress
  - kelp kubectl -n proxy describe pod caddy-0
- level: problem
  subject: services
  text: shop.test fails most of its requests
  cause: 9 of its last 9 requests failed with the status 500
  details:
  - Ingress shop/web
  next:
  - kelp kubectl -n shop logs web --all-containers
- level: warning
  subject: services
  text: the certificate for app.example.com was not renewed
  cause: <connection refused>
  next:
  - check that app.example.com resolves to the nodes, and that https://acme.example.com can reach them on port 80; a site on a LAN needs gateway.acme.dns
  - kelp tries again at 2026-01-02T12:00:00Z
- level: problem
  subject: services
  text: the certificate for shop.example.com has expired
  cause: its last renewal was 91d ago, and no attempt has ended since
  next:
  - 'on the leader: kelp status --components | grep gateway-certificates'
- level: problem
  subject: services
  text: the certificate for shop.example.com in the Secret shop/shop-tls expired 24h ago
  cause: kelp does not renew the certificates in your Secrets
  next:
  - 'replace it: kelp kubectl -n shop create secret tls shop-tls --cert=tls.crt --key=tls.key --dry-run=client -o yaml | kelp kubectl replace -f -'
- level: warning
  subject: services
  text: the certificate for shop.example.com in the Secret shop/shop-tls expires in 10d
  cause: kelp does not renew the certificates in your Secrets
  next:
  - 'replace it: kelp kubectl -n <shop> create secret tls shop-tls --cert=tls.crt --key=tls.key --dry-run=client -o yaml | kelp kubectl replace -f -'
- level: unknown
  subject: services
  text: 'the requests of sites were not checked on 1 of 1 pods of the gateway: no answer came in time'
  next:
  - try again; if the gateway still does not answer, check its pods and their nodes
- level: warning
  subject: shutdown
  text: with systemd 252, reboot, poweroff and shutdown now do not wait for pods to stop
  next:
  - use systemctl reboot, systemctl poweroff or kelp node reboot
- level: problem
  subject: snapshots
  text: a successful snapshot is overdue
  next:
  - journalctl -u kelp -n 500 | grep snapshot-schedule
  - kelp snapshot save
- level: warning
  subject: snapshots
  text: snapshot before-upgrade-1 from before an upgrade is 40 days old, and takes <12 MiB>
  next:
  - 'to delete the file, which a return to the former version may need: on server-1: kelp snapshot delete before-upgrade-1.snapshot.zst'
- level: warning
  subject: snapshots
  text: snapshot scheduled-1 is unusable
  cause: <unexpected EOF>
  next:
  - 'to delete the file, and its backups of volumes unless a bucket has a copy of it: on server-1: kelp snapshot delete scheduled-1.snapshot.zst'
- level: warning
  subject: snapshots
  text: the backups on server-2 are on the same disk as the data, and would be lost with it, unlike the backups on server-1
  cause: the servers have different directories for backups, and the leader saves the backups
  next:
  - 'mount the directory for backups on each server, and run: kelp snapshot setup DIRECTORY'
- level: warning
  subject: snapshots
  text: the backups on server-2 are in memory, and would be lost at the next reboot
  next:
  - store them in a bucket, or in a directory on another disk, with kelp snapshot setup
- level: note
  subject: snapshots
  text: the cluster has unprotected data
  cause: shop/new without a backup; shop/data without a copy on another machine
  next:
  - 'to back up to a bucket or another machine, and get a recovery sheet: kelp snapshot setup'
- level: unknown
  subject: snapshots
  text: the first snapshot is not due yet, so none was uploaded to the bucket
- level: problem
  subject: snapshots
  text: the last scheduled snapshot failed
  cause: read-only file system
  next:
  - 'find out why the kernel made it read-only: dmesg | grep -iE ''remount|i/o error'''
  - mount it writable, then systemctl restart kelp
  - df -h /var/lib/kelp/server/snapshots
  - kelp snapshot save
- level: warning
  subject: snapshots
  text: the newest snapshot is incomplete
  cause: it lacks the volume of shop/db
  next:
  - 'on server-1: kelp snapshot list -o wide'
- level: unknown
  subject: snapshots
  text: the newest snapshot was created 20s ago on server-1, and is not uploaded yet
- level: warning
  subject: snapshots
  text: the newest snapshot was created 3h ago on server-1, and is not uploaded
  next:
  - 'on server-1: kelp status --components | grep snapshot-upload'
- level: warning
  subject: snapshots
  text: the newest valid snapshot is 3d old
  cause: kelp has found no successful snapshot since 2025-12-30T12:00:00Z
  next:
  - kelp snapshot save
  - kelp status --components | grep snapshot-schedule
- level: note
  subject: snapshots
  text: there is no snapshot, and none is scheduled
  next:
  - kelp snapshot save
- level: warning
  subject: snapshots
  text: there is no valid snapshot
  cause: kelp has found no successful snapshot since 2025-12-02T12:00:00Z
  next:
  - kelp snapshot save
  - kelp status --components | grep snapshot-schedule
- level: warning
  subject: time
  text: no time synchronization is running; clock skew breaks TLS and tokens
  next:
  - install chrony or systemd-timesyncd, unless the hypervisor sets the clock
- level: warning
  subject: version
  text: cannot compare kelp <devel>, which wrote the data, with v1.37.2+kelp1
  next:
  - use the newer version
- level: problem
  subject: version
  text: 'cannot determine which kelp version wrote the data: read /var/lib/kelp/version: <input/output error>'
  next:
  - delete the file if it was this version or an older one
- level: problem
  subject: version
  text: 'the data was written by kelp v1.35.4+kelp1, and this is v1.37.2+kelp1: Kubernetes is upgraded one minor release at a time'
  next:
  - run a kelp with Kubernetes v1.36 first
- level: problem
  subject: version
  text: the data was written by the newer kelp v1.38.0+kelp1 (/var/lib/kelp/version); this is v1.37.2+kelp1
  next:
  - 'run that version or a newer one, or restore a snapshot from before the upgrade with this version: kelp snapshot restore'
- level: problem
  subject: volumes
  text: Longhorn cannot deploy its CSI driver
  cause: it looks for a process named kubelet or k3s to find the directory of the kubelet, and kelp has none
  next:
  - set the value csi.kubeletRootDir=/var/lib/kubelet of its chart
  - 'or without Helm: kelp kubectl -n longhorn-system set env deployment/longhorn-driver-deployer KUBELET_ROOT_DIR=/var/lib/kubelet'
- level: warning
  subject: volumes
  text: Longhorn needs iSCSI, which node agent-1 may lack
  cause: longhorn-manager exits on a node without iscsiadm
  next:
  - 'on agent-1: kelp doctor'
- level: problem
  subject: volumes
  text: Longhorn needs iSCSI, which node server-1 lacks
  cause: longhorn-manager exits on a node without iscsiadm
  next:
  - 'on server-1: install the package open-iscsi or iscsi-initiator-utils, then: systemctl enable --now iscsid'
- level: note
  subject: volumes
  text: PersistentVolumeClaim shop/data has no volume yet
  cause: no pod uses it, and its StorageClass waits for the first pod
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/data does not get the volume that is reserved for it
  cause: PersistentVolume <usb> has a capacity of 10Gi, but the claim requests 100Gi
  next:
  - kelp kubectl describe pv <usb>
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/data is not bound
  cause: its StorageClass waits until pod shop/web has a node
  next:
  - kelp kubectl -n shop describe pod web
- level: problem
  subject: volumes
  text: PersistentVolumeClaim shop/data is not bound
  cause: StorageClass <fast> does not create volumes, and no PersistentVolume matches the claim
  next:
  - create a PersistentVolume
  - kelp kubectl -n shop describe pvc data
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/data is stuck in Terminating
  cause: pod shop/web uses it; Kubernetes deletes the claim as soon as no pod uses it
  next:
  - to keep its data, set the reclaim policy of PersistentVolume pvc-7cafe744 to Retain before the pod stops
  - kelp kubectl -n shop describe pvc data
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/db was created again without its former data, which is in the trash of node agent-1
  cause: that data is from 2027-01-31T05:59:52Z
  next:
  - 'to get it back: kelp volume undelete shop/db --id k3x7qzab2c'
  - 'to do without it: kelp volume accept shop/db'
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/files is not backed up
  cause: it belongs to the CSI driver driver.longhorn.io; use the backups of that storage
  next:
  - 'if it needs no backup by kelp: kelp kubectl -n shop annotate pvc files backup.kelp.io/exclude=true'
- level: problem
  subject: volumes
  text: data of PersistentVolumeClaim shop/db does not reach its volume
  cause: 'the image has the VOLUME "/data/db", which hides that part of the claim at "/data": what the container writes there is in no backup, and is deleted when it restarts'
  next:
  - save that data first, for example with a dump; then set the mountPath of the claim to "/data/db"
- level: warning
  subject: volumes
  text: directory /var/lib/kelp/storage/pvc-4f1c_shop_db on node agent-1 has no PersistentVolume
  cause: its PersistentVolume was deleted without the data, or is newer than a restored snapshot
  next:
  - to compare it with the other copies of its claim, list them with kelp volume list shop/db
  - 'to use the data, create the claim if it is missing, copy the directory to a server, and run there: kelp volume import shop/db DIRECTORY --replace'
- level: warning
  subject: volumes
  text: directory /var/lib/kelp/storage/pvc-4f1c_shop_db on node agent-1 has no PersistentVolume
  cause: its PersistentVolume is on another node or disk, and this directory may contain writes that are missing from the volume
  next:
  - to compare it with the other copies of its claim, list them with kelp volume list shop/db
  - copy what you need, then move the directory out of /var/lib/kelp/storage
- level: warning
  subject: volumes
  text: directory /var/lib/kelp/storage/pvc-4f1c_shop_db on node agent-1 has no PersistentVolume
  cause: a claim or a pod may still need it
  next:
  - to compare it with the other copies of its claim, list them with kelp volume list shop/db
- level: warning
  subject: volumes
  text: entry k3x7qzab2c in the trash of node agent-1 has no readable description
  cause: kelp keeps its data, which may be the only copy of a volume; to give it to a claim, pass that ID to kelp volume undelete
  next:
  - 'to delete it for good: kelp volume purge --id k3x7qzab2c'
- level: warning
  subject: volumes
  text: former data of PersistentVolumeClaim shop/db has been in the trash of node agent-1 for 60 days
  cause: kelp keeps it, because it may contain writes that no other copy has
  next:
  - 'to delete it for good, with those writes: kelp volume purge --id k3x7qzab2c'
- level: problem
  subject: volumes
  text: pods cannot write to their volumes on node agent-1
  cause: /data/storage is on a read-only file system
  next:
  - 'on agent-1: findmnt --target /data/storage'
  - check the kernel's log for errors of the disk, then make it writable
- level: problem
  subject: volumes
  text: pods cannot write to their volumes on node agent-1
  cause: the disk of /data/storage has no space left
  next:
  - 'on agent-1: df --output=pcent,ipcent,target /data/storage'
- level: warning
  subject: volumes
  text: the last backup of the volume of PersistentVolumeClaim shop/db is not consistent
  cause: '"db/data" changed while it was read, and kelp found no pod to freeze: stop what writes to the volume, or back it up again'
  next:
  - 'correct the cause, then: kelp volume backup shop/db'
- level: unknown
  subject: volumes
  text: 'the sizes and backups of volumes were not checked: <context deadline exceeded>'
- level: unknown
  subject: volumes
  text: the standby copy of shop/db was not checked
  cause: the leader has not checked the standby copy for 10m
  next:
  - 'on the leader: kelp status --components | grep volume-operations'
- level: warning
  subject: volumes
  text: PersistentVolumeClaim shop/db may lack writes that are in the trash
  next:
  - 'to get them in a new claim, which you can compare and delete: kelp volume undelete shop/db --id k3x7qzab2c --to recovered-k3x7qzab2c'
- level: warning
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/data has no recent backup
  cause: it was never backed up
  next:
  - 'correct the cause, then: kelp volume backup shop/data'
- level: note
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/data does not fit into the backups
  cause: <its backup needs about 40 GiB in /var/lib/kelp/server/snapshots on server-1, and 12 GiB are left before the reserve of the disk>
- level: warning
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db cannot be backed up on node agent-1
  cause: its directory is missing
  next:
  - 'mount its disk; or, if its data is lost: kelp volume restore shop/db'
- level: problem
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db has not followed the data directory of node agent-1
  cause: its PersistentVolume leads to /srv/kelp/storage/pvc-4f1c_shop_db, and not to /var/lib/kelp/storage/pvc-4f1c_shop_db
  next:
  - 'keep both directories: the leader changes the PersistentVolume when the new one has all the data, and otherwise says why in kelp status'
- level: warning
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is being restored or moved
  next:
  - 'to cancel that: kelp volume cancel shop/db'
- level: warning
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is larger than requested
  cause: it uses 12Gi on node agent-1, and the claim requests 10Gi
  next:
  - 'the size is not enforced: delete data, or check that the node''s disk has room and raise the request'
- level: problem
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is missing on node server-1, so its pods do not start
  cause: directory /data/storage/pvc-4f1c_shop_db is missing
  next:
  - 'if its disk is not mounted, mount it: on server-1: findmnt --target /data/storage'
  - 'or restore its newest copy: kelp volume restore shop/db --prefer newest'
  - 'or restore the directory yourself, then on server-1: touch /data/storage/pvc-4f1c.volume'
  - 'or continue without the data: on server-1: mkdir -p -m 0777 /data/storage/pvc-4f1c_shop_db && touch /data/storage/pvc-4f1c.volume'
- level: problem
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is missing on node server-1, so its pods do not start
  cause: directory /data/storage/pvc-4f1c_shop_db is missing
  next:
  - 'if its disk is not mounted, mount it: on server-1: findmnt --target /data/storage'
  - 'or use the data of this claim in /data/storage/pvc-29a4_shop_db: create the claim if it is missing, copy the directory to a server, and run there: kelp volume import shop/db DIRECTORY --replace'
- level: problem
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is missing on node agent-1, so its pods do not start
  cause: directory /data/storage/pvc-4f1c_shop_db is missing; its disk may be unmounted or dead
  next:
  - 'if its disk is not mounted, mount it: on agent-1: findmnt --target /data/storage'
  - 'or restore its newest copy: kelp volume restore shop/db --prefer newest'
- level: warning
  subject: volumes
  text: the volume of PersistentVolumeClaim shop/db is on node agent-1, which has left the cluster
  cause: it has no backup
  next:
  - to get the data back, join a machine with that node name and the volume's directory
  - 'or delete the claim, and continue without its data: kelp kubectl -n shop delete pvc db'
- level: unknown
  subject: volumes
  text: 'the volumes on node agent-1 were not checked: no answer came in time'
