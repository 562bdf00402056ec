# An example of each problem, by code. alerts-and-findings.golden shows the resulting alerts. A missing severity
# or remedy is the default of the code. tests/rules compares the words with the source, as for findings.yaml.
- code: address-unheld
  object: 192.0.2.100
  cause: no machine has this floating address (<API>)
  remedy: kelp doctor
- code: address-unheld
  object: 192.0.2.100
  cause: a foreign machine with the MAC address 52:54:00:12:34:56 uses this floating address (<API>)
  remedy: kelp doctor
- code: address-unheld
  object: 192.0.2.100
  severity: warning
  cause: 'this server knows no holder of this floating address (<API>), and cannot announce it: <operation not permitted>'
  remedy: kelp doctor
- code: api-unavailable
  object: server-1
  cause: 'the API server is not ready: failed checks: <etcd>'
  remedy: 'on server-1: kelp doctor'
- code: certificate-expiring
  object: kubelet
  node: agent-1
  severity: warning
  cause: 'certificate <kubelet> expires in 12 days: certificates are not renewed, because kelp is not ready'
  remedy: kelp certificate rotate kubelet
- code: check-failed
  object: cluster
  severity: warning
  cause: 'cannot list the backups of volumes: <context deadline exceeded>'
  remedy: 'on server-1: kelp doctor'
- code: clock-drift
  object: clock-drift
  component: clock-drift
  cause: 'clocks differ from the clock of server-1: agent-1 is 42s ahead'
- code: cluster-problem
  object: dns
  severity: warning
  cause: '10.43.0.10 does not resolve kubernetes.default.svc.cluster.local: no pod of CoreDNS is ready'
  remedy: kelp doctor
- code: component-failed
  object: kubelet
  component: kubelet
  node: agent-1
  cause: '<listen tcp :10250: bind: address already in use>'
- code: component-not-ready
  object: apiserver
  component: apiserver
  node: server-1
  cause: 'Get "https://127.0.0.1:6443/readyz": <context deadline exceeded>'
- code: config-invalid
  object: config-reload
  component: config-reload
  node: server-1
  cause: '/etc/kelp/config.yaml:3: unknown key "snapshots.shedule"; did you mean snapshots.schedule?'
- code: crashed
  object: kelp
  component: kelp
  node: server-1
  cause: '<panic: runtime error: index out of range>'
- code: cronjob-failing
  object: CronJob/gitea/dump
  severity: warning
  cause: the last run of CronJob gitea/dump has not succeeded
  remedy: kelp doctor
- code: data-mismatch
  object: kelp
  component: kelp
  node: server-1
  cause: this machine belongs to cluster 3f9a1c07be52 with its data in /var/lib/kelp, but /var/lib/kelp does not have that data
- code: datastore-damaged
  object: datastore
  component: datastore
  node: server-1
  cause: database /var/lib/kelp/server/db/sqlite/state.db is not a SQLite database
- code: datastore-disk-low
  object: datastore
  component: datastore
  node: server-1
  cause: only <400 MiB> left on the disk of the datastore; free up space before writes fail
- code: datastore-grows-fast
  object: datastore
  component: datastore
  node: server-1
  cause: 'the datastore grows fast: <281> writes to <configmaps/state> in namespace <shop> have added <134 MiB> in the last 5 minutes'
- code: datastore-near-quota
  object: datastore
  component: datastore
  node: server-1
  cause: database uses 90 % of its quota (<1.8 GiB> of <2.0 GiB>); delete objects before the datastore becomes read-only
- code: datastore-read-only
  object: datastore
  component: datastore
  node: server-1
  cause: 'datastore rejects new and large objects: its disk is full; scaling and deleting still work; free up space'
- code: datastore-read-only
  object: datastore
  component: datastore
  node: server-1
  cause: 'datastore is read-only: the database has reached its quota (<2.0 GiB> of <2.0 GiB>); delete objects'
- code: disk-errors
  object: /var/lib/kelp
  node: server-1
  cause: btrfs has counted errors on /dev/sdb (write 0, read 3, flush 0, corruption 1, generation 0)
  remedy: 'check the disk and its connection, then reset the counters: btrfs device stats --reset /var/lib/kelp'
- code: disk-failing
  object: /var/lib/kelp
  node: server-1
  cause: 'the disk is failing: <input/output error>'
  remedy: 'check the disk and its connection: dmesg --level=err,warn | tail'
- code: disk-filling
  object: server-1:/var/lib/kelp
  cause: 'the disk of /var/lib/kelp on server-1 will be full in about 4d: it grows by <5.0 GiB> a day, mostly in claim gitea/data'
- code: disk-full
  object: /var/lib/kelp
  node: server-1
  cause: 'the disk shows free space, but rejects writes: <disk quota exceeded>'
  remedy: check its quota, and the storage below it
- code: disk-low
  object: /var/lib/kelp
  node: server-1
  cause: 'the disk is running out of space: <3.1 GiB> of <40 GiB> are free; used by volumes (<30 GiB>), images (<5.0 GiB>)'
  remedy: 'free some space: df --output=pcent,ipcent,target /var/lib/kelp'
- code: disk-metadata-low
  object: /var/lib/kelp
  node: server-1
  cause: 'btrfs is running out of room for metadata: <90 MiB> of <1.0 GiB> are free, and <1.0 MiB> are unallocated'
  remedy: 'free some space, then run: btrfs balance start -dusage=50 /var/lib/kelp'
- code: disk-read-only
  object: /var/lib/kelp
  node: server-1
  cause: the file system is read-only
  remedy: find out why with dmesg, and mount it writable
- code: disk-unresponsive
  object: /mnt/backups
  node: server-1
  cause: the disk does not respond
- code: edit-temporary
  object: Deployment kube-system/coredns
  cause: 'Deployment kube-system/coredns has an edit by kubectl-edit that kelp will undo, at the latest when it restarts: spec.replicas'
  remedy: to keep the change, store it as a patch under the key coredns.yaml of the ConfigMap kube-system/packaged-components; otherwise, take the edit back
- code: etcd-member-failing
  object: server-2
  cause: 'the etcd member of server-2 does not work: has no leader'
  remedy: 'on server-2: kelp doctor'
- code: external-service-failing
  object: OpenID Connect issuer https://login.example.com
  node: server-1
  cause: 'the API server cannot use the OpenID Connect issuer https://login.example.com, so its users may be unable to log in: <connection refused>'
  remedy: check the issuer, and oidc-issuer-url and oidc-ca-file in args.apiserver; after a change of these, restart kelp
- code: heartbeat-failed
  object: alerts
  component: alerts
  node: server-1
  severity: warning
  cause: the receiver responded with status <404 Not Found>
  remedy: 'check the URL and its receiver, then run: kelp alert test'
- code: history-failed
  object: history
  component: history
  cause: 'write to /var/lib/kelp/server/history: <permission denied>'
- code: host-changed
  object: time zone
  node: agent-1
  cause: 'kelp needs a restart: the time zone of the host has changed, and the schedules of CronJobs and snapshots still use the old one'
- code: input-ignored
  object: line 3 of /etc/kelp/kelp.env
  node: server-1
  cause: line 3 of /etc/kelp/kelp.env starts with export, so systemd skips it
  remedy: remove that word, and restart kelp
- code: input-ignored
  object: /etc/kelp/config.yml
  node: server-1
  cause: '/etc/kelp/config.yml is ignored: kelp reads only /etc/kelp/config.yaml'
  remedy: move its content there
- code: input-ignored
  object: service-account-issuer in args.apiserver
  node: server-1
  cause: 'the API server has disabled /.well-known/openid-configuration and /openid/v1/jwks, with which other systems verify the tokens of pods: the first service-account-issuer in args.apiserver is not an https URL without query and fragment'
  remedy: add such a URL as the first service-account-issuer, keep the present one after it so that existing tokens stay valid, and restart kelp
- code: input-rejected
  object: /etc/kelp/registries.yaml
  node: agent-1
  cause: 'line 4: <mapping values are not allowed in this context>'
- code: input-rejected
  object: HTTPS_PROXY
  node: agent-1
  cause: HTTPS_PROXY is not a URL such as http://proxy.example:3128, so connections do not reach that proxy
  remedy: 'correct it in /etc/kelp/kelp.env, and restart kelp; in a password, write #, /, ? and % as %23, %2F, %3F and %25'
- code: job-failed
  object: Job/gitea/migrate
  severity: warning
  cause: 'Job gitea/migrate has failed: <BackoffLimitExceeded>'
  remedy: kelp doctor
- code: job-failed
  object: Job/gitea/migrate
  severity: warning
  cause: 'Job gitea/migrate cannot run: pod gitea/migrate-x7k2p: container <app> cannot pull its image'
  remedy: kelp doctor
- code: limits-lost
  object: gitea/gitea-0/gitea
  node: agent-1
  cause: 'container gitea/gitea-0/gitea runs without its limits: another program has removed the cgroup /sys/fs/cgroup/kubepods.slice/5f1c'
- code: machine-copied
  object: agent-1
  cause: 'two machines use the name agent-1: the registered one at 192.0.2.11, and another one at 192.0.2.12'
- code: machine-problem
  object: other software
  node: server-1
  severity: warning
  cause: k0s is running (process 812) and conflicts with kelp over ports, /var/lib/kubelet and the network
  remedy: k0s stop, then systemctl disable k0scontroller k0sworker, and reboot; that keeps its data
- code: no-quorum
  object: server-1
  cause: '2 of 3 servers do not respond to server-1 (server-2, server-3): the cluster has lost its quorum, or this server is cut off'
  remedy: 'on each server: kelp doctor'
- code: node-lost
  object: agent-1
  cause: 'node agent-1 is not ready: no heartbeat from its kubelet for over 2m: the machine is down, kelp is not running on it, or the network is interrupted'
  remedy: 'on agent-1: kelp doctor'
- code: node-lost
  object: server-2
  cause: 'server server-2 does not respond to server-1: <connection refused>'
  remedy: kelp doctor
- code: node-pressure
  object: agent-1
  cause: 'node agent-1 has <DiskPressure>: it evicts pods and accepts no new ones: <kubelet has disk pressure>'
  remedy: 'on agent-1: df -h'
- code: path-blocked
  object: pod network
  node: agent-1
  cause: 'pods cannot reach DNS: <i/o timeout>'
  remedy: 'look for other filters and address translations: nft list ruleset; iptables-save; tc qdisc'
- code: probes-unanswered
  object: peer-probes
  component: peer-probes
  node: server-1
  cause: no node has ever answered the probes of this machine, so it cannot notice the loss of agent-1
- code: object-not-ready
  object: Kustomization/flux-system/apps
  severity: warning
  cause: '<Kustomization> flux-system/apps is not ready: <BuildFailed>'
  remedy: kelp kubectl -n flux-system describe <kustomizations.kustomize.toolkit.fluxcd.io apps>
- code: rollout-stuck
  object: Deployment/gitea/gitea
  severity: warning
  cause: 'the rollout of Deployment gitea/gitea is stuck: a pod keeps crashing'
  remedy: kelp doctor
- code: runtime-unusable
  object: nvidia
  node: agent-1
  cause: 'no pod can start with the default runtime <nvidia>: exit status 1'
- code: runtime-unusable
  object: crun
  node: agent-1
  cause: 'the runtime <crun> does not work: <crun is missing>; new containers start with runc; these pods keep running, but may be unable to run commands for probes, hooks or kubectl exec: <shop/db-0>'
  remedy: install crun again, or replace these pods, so that they run with runc
- code: server-outdated
  object: server-3
  node: server-1
  cause: server server-3 at https://192.0.2.3:6443 runs with older data, as a second cluster
- code: service-down
  object: Service/home/mosquitto
  severity: warning
  cause: 'Service home/mosquitto refuses connections: pod mosquitto-0 listens on port 1883, but only on localhost'
  remedy: kelp doctor
- code: service-down
  object: Service/home/mosquitto
  severity: warning
  cause: 'Service home/mosquitto is down: Deployment home/mosquitto keeps crashing'
  remedy: kelp doctor
- code: service-down
  object: Service/home/mosquitto
  severity: warning
  cause: 'Service home/mosquitto has no address: the component servicelb is disabled, and no other controller has assigned an address'
  remedy: kelp doctor
- code: shim-unresponsive
  object: /run/containerd/s/5f1c
  node: agent-1
  cause: 'the shim with process ID 4711 does not respond, so these pods cannot log, run commands or stop: gitea/gitea-0'
- code: site-certificate
  object: git.example.com
  severity: warning
  cause: 'the certificate for git.example.com expires in 9d: its last renewal was 81d ago, and no attempt has ended since'
  remedy: 'on the leader: kelp status --components | grep gateway-certificates'
- code: site-down
  object: Ingress/gitea/gitea
  severity: warning
  cause: 'git.example.com is down (503): Deployment gitea/gitea keeps crashing'
  remedy: kelp doctor
- code: snapshot-directory
  object: snapshot-upload
  component: snapshot-upload
  cause: 'the backup directory /mnt/backups cannot be kept up to date: <permission denied>'
- code: snapshot-directory
  object: migrations-api
  component: migrations-api
  severity: warning
  cause: 'the cluster has no common backup directory, because the servers name different ones in <50-backups.yaml>: </mnt/backups on a, /srv/backups on b>'
  remedy: choose one with kelp snapshot setup DIRECTORY; or to keep them, move snapshots.dir to config.yaml and delete that file
- code: snapshot-failed
  object: snapshot-schedule
  component: snapshot-schedule
  cause: 'write /var/lib/kelp/server/snapshots/kelp-1: <no space left on device>'
- code: snapshot-incomplete
  object: snapshot-schedule
  component: snapshot-schedule
  cause: snapshot kelp-20270131-060000 lacks the volume of gitea/data
- code: snapshot-lost
  object: snapshot-schedule
  component: snapshot-schedule
  cause: the snapshot directory /mnt/backups is missing, or was replaced
  remedy: 'mount its disk; or to start over there, run: mkdir -p -m 700 /mnt/backups; touch /mnt/backups/.kelp-snapshots'
- code: snapshot-overdue
  object: snapshot-schedule
  component: snapshot-schedule
  cause: kelp has found no successful snapshot since 2027-01-30T18:02:11Z
- code: snapshot-unchecked
  object: snapshot-upload
  component: snapshot-upload
  cause: <Access Denied>
- code: snapshot-upload
  object: snapshot-upload
  component: snapshot-upload
  cause: <Access Denied>
- code: spread-failed
  object: agent-1
  cause: 'kelp no longer spreads the Deployment of pod gitea/web-7d9 to node agent-1: the pod did not start there (<ErrImageNeverPull>), so kelp undid the move'
- code: standby-diverged
  object: gitea/data
  cause: 'since the restore of the cluster, gitea/data may lack writes that it received in another directory; kelp keeps that data in the trash of server-2'
  remedy: 'to continue with that copy: kelp volume undelete gitea/data --id k3x7qzab2c; to compare them, add --to NEW-CLAIM; to delete that copy for good: kelp volume purge --id k3x7qzab2c'
- code: standby-diverged
  object: gitea/data
  cause: since the restore of the cluster, gitea/data may lack writes that are in the trash of node server-2
  remedy: 'keep that copy, and see: kelp volume list gitea/data'
- code: standby-diverged
  object: gitea/data
  cause: 'gitea/data may lack writes, for example because its disk or the cluster went back to an older state; kelp keeps that data in the backup kelp-20270131-000000'
  remedy: 'to continue with that backup: kelp volume restore gitea/data --snapshot kelp-20270131-000000; to let it expire: kelp volume accept gitea/data'
- code: standby-diverged
  object: gitea/data
  cause: 'if a clock was wrong, gitea/data may have been recovered from the older of two copies; kelp keeps that data in the backup kelp-20270131-000000'
  remedy: 'to continue with that backup: kelp volume restore gitea/data --snapshot kelp-20270131-000000; to let it expire: kelp volume accept gitea/data'
- code: standby-diverged
  object: gitea/data
  cause: 'gitea/data may lack writes from before 2027-01-31T05:59:52Z, for example because a disk went back to an older state; kelp keeps that data in the trash of server-2'
  remedy: 'to continue with that copy: kelp volume undelete gitea/data --id k3x7qzab2c; to compare them, add --to NEW-CLAIM; to delete that copy for good: kelp volume purge --id k3x7qzab2c'
- code: standby-images
  object: gitea/data
  cause: 'the images for claim gitea/data are not ready on its standby server-2: pull gitea:1.25: not found'
- code: standby-lagging
  object: gitea/data
  cause: 'the standby copy of gitea/data on server-2 is minutes behind: the current copy has not finished'
  remedy: wait, or check the speed of the network and of both disks
- code: standby-missing
  object: gitea/data
  cause: 'claim gitea/data has no standby copy: gitea/gitea-0 has several claims, whose copies would be from different moments'
  remedy: give the pod one claim, with a subPath for each directory
- code: start-failed
  object: kelp
  component: kelp
  node: server-1
  cause: '<listen tcp :6443: bind: address already in use>'
- code: start-fallback
  object: kubelet
  node: agent-1
  cause: 'the new settings of <kubelet> are NOT in force (args.kubelet has changed): it uses its last working inputs, because it cannot start with the new ones: <unknown flag: --max-pod>'
- code: start-fallback
  object: kubelet
  node: agent-1
  cause: 'the new settings of <kubelet> are NOT in force (args.kubelet has changed): it has failed with them and with its last working inputs, so the cause is probably the machine: open /dev/kmsg: <no such file or directory>'
  remedy: correct that cause, and then restart kelp
- code: start-input-invalid
  object: tokenFile
  node: agent-1
  cause: 'the next start would reject this: open /etc/kelp/token: <no such file or directory>'
- code: start-input-invalid
  object: kubelet
  node: agent-1
  cause: 'the next start would reject this: <unknown flag: --max-pod> (since it last worked: args.kubelet has changed)'
- code: static-pod-leftover
  object: /etc/kelp/pods/web.yaml.bak
  node: agent-1
  cause: the kubelet runs the static pod default/web from /etc/kelp/pods/web.yaml.bak, although the name ends in .bak
  remedy: to stop the pod, move the file out of the directory, or start its name with a dot; to keep the pod, remove the ending, which restarts it
- code: static-pod-leftover
  object: /etc/kelp/pods/web2.yaml
  node: agent-1
  cause: 'several files define the static pod default/web: the kubelet uses /etc/kelp/pods/web2.yaml, and ignores /etc/kelp/pods/web.yaml'
  remedy: keep one of these files; move the others out of the directory, or start their names with a dot
- code: test
  object: '2027-01-31T06:00:00Z'
  severity: warning
  cause: kelp alert test sent this message
  remedy: 'nothing is wrong: alerts reach this receiver'
- code: updates-blocked
  object: reboots
  cause: '<reboots> are blocked since 2027-01-17: node agent-1 is not ready'
- code: upgrade-failed
  object: upgrade-7k2xq
  severity: warning
  cause: 'the upgrade to v1.37.4 failed: server-2: <no space left on device>'
  remedy: 'try it again, or delete the request: kelp kubectl delete upgrade upgrade-7k2xq'
- code: upgrade-failed
  object: kelp
  node: agent-1
  severity: warning
  cause: 'the upgrade to v1.37.4 failed, trying again: <no space left on device>'
  remedy: kelp status
- code: volume-backup-damaged
  object: gitea/data
  cause: the backups of gitea/data in /mnt/backups/volumes/1 are missing
  remedy: 'mount the disk on server-1, and kelp finds them within a minute; if they are gone, run: kelp volume backup gitea/data'
- code: volume-backup-damaged
  object: gitea/data
  cause: 'the backups of gitea/data in /mnt/backups/volumes/1 are damaged: <repository contains errors>'
  remedy: 'check the disk, or the lifecycle rules of the bucket, then run: kelp volume backup gitea/data'
- code: volume-backup-failed
  object: gitea/data
  cause: 'the volume of gitea/data has no recent backup: its last backup is from 2027-01-30T18:02:11Z'
  remedy: 'correct the cause, then run: kelp volume backup gitea/data'
- code: volume-backup-failed
  object: gitea/data
  cause: 'the last backup of gitea/data is not consistent: "gitea.db" changed while it was read, and kelp found no pod to freeze: stop what writes to the volume, or back it up again'
  remedy: 'correct the cause, then run: kelp volume backup gitea/data'
- code: volume-check-failed
  object: gitea/data
  cause: 'the backups of gitea/data in /mnt/backups/volumes/1 were not checked: <restic check: signal: killed>'
  remedy: 'correct the cause, then run: kelp snapshot verify'
- code: volume-disk-dead
  object: /var/lib/kelp/storage
  node: agent-1
  cause: 'the disk of the volumes in /var/lib/kelp/storage is dead: its device /dev/sdb has vanished'
  remedy: 'check the disk and its connection: dmesg --level=crit,err,warn | tail; repair it and reboot the node, or mount a new disk and run kelp volume restore for each claim'
- code: volume-disk-missing
  object: /var/lib/kelp/storage
  node: agent-1
  cause: 'the disk of the volumes in /var/lib/kelp/storage is not mounted: its volumes get no backups or standby copies, and no container starts with them'
  remedy: mount /var/lib/kelp/storage; if the disk is lost, run kelp volume restore for each claim
- code: volume-disk-missing
  object: /mnt/fast/kelp-storage
  node: agent-1
  cause: 'the volumes in /mnt/fast/kelp-storage are out of reach: the disk of /mnt/fast is not mounted: mount it or a new disk at /mnt/fast'
  remedy: if that disk is gone for good, run kelp volume restore CLAIM --dir default for each of its claims
- code: volume-ephemeral
  object: gitea/gitea
  node: server-1
  cause: gitea/gitea writes to "/etc/gitea", which is not on a volume and will be lost at its next restart
  remedy: 'save that data first, for example with a dump; then mount a claim at "/etc/gitea". If it may be lost, give the template of the pods the annotation kelp.io/alerts: "false"'
- code: volume-failed-over
  object: gitea/data
  cause: 'claim gitea/data has failed over: the standby copy on node server-2 is now the volume, with all writes until 2027-01-31T05:59:52Z'
  remedy: 'later writes are in the trash of server-1 once it is back: kelp volume list gitea/data'
- code: volume-fills-disk
  object: gitea/data
  node: server-1
  cause: the volume of gitea/data fills its disk on node server-1, which was about to run out of <space>, so kelp has stopped the containers that write to it
  remedy: 'to end that, free <2.0 GiB>: enlarge the disk, or delete needless files, never those of a database, in </var/lib/kelp/storage/pvc-4f1c_gitea_data>'
- code: volume-frozen
  object: gitea/data
  node: server-1
  cause: 'the pods of gitea/data are frozen: server-1 reaches neither its standby server-2 nor a server with quorum'
  remedy: 'repair the network or the servers; only if server-2 is off, run on server-1: kelp volume resume gitea/data'
- code: volume-hidden
  object: gitea/data
  node: server-1
  cause: 'data of claim gitea/data does not reach its volume: the image has the VOLUME "/data/db", which hides that part of the claim at "/data": what the container writes there is in no backup, and is deleted when it restarts'
  remedy: save that data first, for example with a dump; then set the mountPath of the claim to "/data/db"
- code: volume-left-behind
  object: gitea/data
  cause: 'the volume of gitea/data has not followed the data directory of node agent-1: its data is still in /srv/kelp/storage/pvc-4f1c, and not in /data/kelp/storage/pvc-4f1c: it was not copied'
  remedy: keep the old directory; on agent-1, run kelp-killall.sh, copy the volume again with cp -a, and start kelp
- code: volume-lost
  object: gitea/data
  cause: the volume of gitea/data is on node agent-1, which has left the cluster
  remedy: 'restore it on another node: kelp volume restore --lost'
- code: volume-purged-early
  object: gitea/data
  node: server-1
  cause: the disk was full, so kelp has deleted former data of gitea/data before its time in the trash was over
  remedy: free some space; kelp volume list gitea/data shows whether a backup has that data
- code: volume-recreated
  object: gitea/data
  cause: PersistentVolumeClaim gitea/data was created again without its former data, which is in the trash of node server-1; that data is from 2027-01-31T05:59:52Z
  remedy: 'to get it back: kelp volume undelete gitea/data --id k3x7qzab2c; to do without it: kelp volume accept gitea/data'
- code: volume-recreated
  object: gitea/data
  cause: PersistentVolumeClaim gitea/data was created again, and waits for its former data, which is in the trash of node server-1; that data is from 2027-01-31T05:59:52Z; kelp volume list gitea/data shows all 2 former volumes
  remedy: 'to get it back: kelp volume undelete gitea/data --id k3x7qzab2c; to start empty: kelp volume accept gitea/data'
  severity: error
- code: volume-shrank
  object: gitea/data
  cause: 'the volume of gitea/data lost most of its data: it shrank from <8.0 GiB> to <12 MiB>, and kelp keeps its backup in kelp-20270131-000000'
  remedy: 'kelp volume restore gitea/data --snapshot kelp-20270131-000000, or if that was intended: kelp volume accept gitea/data'
- code: watch-failing
  object: ingress
  component: ingress
  node: server-1
  cause: '<watch> ingresses keeps failing: <connection refused>'
- code: webhook-failed
  object: alerts
  component: alerts
  node: server-1
  severity: warning
  cause: the receiver responded with status <404 Not Found>
  remedy: 'check the URL and its receiver, then run: kelp alert test'
- code: workload-down
  object: Deployment/gitea/gitea
  severity: warning
  cause: 'Deployment gitea/gitea is down: <it> keeps crashing'
  remedy: kelp doctor
- code: workload-unstable
  object: Deployment/gitea/gitea
  severity: warning
  cause: a container of Deployment gitea/gitea keeps restarting
  remedy: kelp doctor
