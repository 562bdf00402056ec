#!/bin/sh
# Checks on a real machine that kelp runs WordPress, and brings it back from a backup.
#
#	sh wordpress-check.sh                              run the check
#	sh wordpress-check.sh --remove NAMESPACE [BACKUP]  remove what a failed check has left
#
# Run it as root on a server, with wordpress.yaml in the same directory. It needs curl.
# It deploys that file into a new namespace, publishes a post with a file, and backs up both volumes.
# Then it deletes the namespace and its data in the trash, restores the backup, and reads the site.
#
# The site has no Ingress, so it takes no host name and no port of the machine. The script saves no
# snapshot, because a snapshot contains the whole cluster. The downloaded images stay on the node.
#
# The exit status is 0 if the check has passed, 1 if it has failed, and 2 if it could not start.
set -eu
umask 077
export LC_ALL=C
unset KUBECONFIG

example=$(dirname "$0")/wordpress.yaml
claims='data-mariadb-0 files'
label=kelp.io/wordpress-check
start_limit=3600 # seconds for the pods to start, with slow downloads and a slow disk
limit=900        # seconds for each other wait
namespace='' backup='' work='' step='' reason='' times='' images='' facts=''

refuse() {
	echo "NOT RUN: $*" >&2
	exit 2
}

fail() {
	reason=$*
	exit 1
}

# kubectl does not see the user's own kubeconfig and preferences, which can lead to another cluster.
kubectl() { HOME=$work kelp kubectl "$@"; }

kube() { kubectl --namespace="$namespace" "$@"; }

random() { od -An -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }

# begin NAME records the duration of the current step, and starts the next step.
begin() {
	now=$(date +%s)
	[ -z "$step" ] || times="$times$(printf '  %-28s %5d s' "$step" $((now - step_started)))
"
	step=$1
	step_started=$now
	[ -z "$step" ] || echo "==> $step"
}

# await SECONDS COMMAND… repeats a command until it succeeds. It prints only the errors of the last attempt.
await() {
	deadline=$(($(date +%s) + $1))
	shift
	until "$@" 2>"$work/errors"; do
		if [ "$(date +%s)" -ge "$deadline" ]; then
			cat "$work/errors" >&2
			return 1
		fi
		sleep 3
	done
}

check_server() {
	[ "$(id -u)" = 0 ] || refuse "the check needs root: run it with sudo"
	command -v kelp >/dev/null || refuse "kelp is not in PATH: install kelp first"
	work=$(mktemp -d)
	trap 'rm -rf "$work"' EXIT
	kubectl get --raw=/readyz --request-timeout=60s >/dev/null ||
		refuse "the API server does not respond: run the check on a server, and see kelp status"
}

check_requirements() {
	[ -r "$example" ] || refuse "$example is missing: copy it from the directory examples of kelp's source"
	command -v curl >/dev/null || refuse "curl is not installed: run apt-get install curl"
	data_dir=$(kelp config show | awk '$1 == "dataDir" { print $2 }')
	data_dir=${data_dir:-/var/lib/kelp}
	kubectl get storageclass local-path >/dev/null || refuse "the cluster lacks the StorageClass local-path"
}

fact() { printf '  %-14s %s\n' "$1" "${2:-unknown}"; }

print_facts() {
	cgroups=v1
	[ ! -e /sys/fs/cgroup/cgroup.controllers ] || cgroups=v2
	storage=$data_dir/storage
	[ -d "$storage" ] || storage=$data_dir
	runtimes='{range .items[*]}{.status.nodeInfo.containerRuntimeVersion}{"\n"}{end}'
	fact system "$(sed -n 's/^PRETTY_NAME=//p' /etc/os-release | tr -d '"')"
	fact model "$(cat /proc/device-tree/model /sys/class/dmi/id/product_name 2>/dev/null | tr -d '\0' | head -n 1)"
	fact kernel "$(uname -r), with pages of $(getconf PAGESIZE) bytes"
	fact architecture "$(uname -m), $(nproc) cores"
	fact cgroups "$cgroups"
	fact memory "$(awk '/^MemTotal/ { all = $2 } /^MemAvailable/ { printf "%d MiB, %d MiB available", all / 1024, $2 / 1024 }' /proc/meminfo)"
	fact 'file system' "$(df -PhT "$storage" | awk 'NR == 2 { print $2 ", " $5 " free of " $3 }')"
	fact kelp "$(kelp version | head -n 1)"
	fact runtime "$(kubectl get nodes --output=jsonpath="$runtimes" | sort | uniq -c | awk '{ printf "%s on %d node(s) ", $2, $1 }')"
	fact containers "$(kelp status --components 2>/dev/null | sed -n 's/^containerd .*\(pods start with .*\)/\1/p')"
}

# create_namespace fails if the namespace exists. Its label shows that this script may delete it.
create_namespace() {
	kubectl create --filename=- <<END
apiVersion: v1
kind: Namespace
metadata:
  name: $namespace
  labels: {$label: "true", pod-security.kubernetes.io/enforce: restricted}
  annotations: {kelp.io/alerts: "false"}
END
	printf 'password=%s\nroot-password=%s\n' "$database_password" "$root_password" |
		kube create secret generic database --from-env-file=/dev/stdin
}

# print_manifest prints the example without its Namespace and its Ingress, for the namespace of the check.
# The claims name local-path, because the default class of the cluster may have no backups.
print_manifest() {
	awk -v name="$namespace" '
		function flush() {
			if (document !~ /\nkind: (Namespace|Ingress)\n/) print "---" document
			document = "\n"
		}
		BEGIN { document = "\n" }
		/^---$/ { flush(); next }
		{ sub(/namespace: wordpress/, "namespace: " name); document = document $0 "\n" }
		sub(/accessModes:.*/, "storageClassName: local-path") { document = document $0 "\n" }
		END { flush() }
	' "$example"
}

# pods_ready ends the check if the download of an image has failed three times.
pods_ready() {
	failed_pull=$(kube get events --field-selector=reason=Failed --output=jsonpath='{range .items[*]}{.count} {.message}{"\n"}{end}' |
		awk '/^[0-9]+ Failed to pull image/ && (failures[$6] += $1) >= 3 { sub(/^[0-9]+ /, ""); print; exit }')
	[ -z "$failed_pull" ] || fail "the node cannot download an image; check its DNS, its proxy and its internet access. $failed_pull"
	[ "$(kube get statefulset/mariadb deployment/wordpress --output=jsonpath='{.items[*].status.readyReplicas}')" = '1 1' ]
}

start_site() {
	print_manifest | kube apply --filename=-
	echo "Waiting up to $((start_limit / 60)) minutes for the pods. To watch them: kelp kubectl -n $namespace get pods --watch"
	await "$start_limit" pods_ready || fail "the pods were not ready after $start_limit seconds"
	address=$(kube get service wordpress --output=jsonpath='{.spec.clusterIP}')
	case $address in *:*) address=[$address] ;; esac
	await "$limit" request --fail --output /dev/null "$site/wp-login.php" || fail "WordPress does not respond at its Service, $address"
}

# request runs curl, which connects only to the Service of the site.
request() { curl --disable --silent --show-error --location --max-time 600 --noproxy '*' --connect-to "::$address:80" "$@"; }

# as_author sends a request with the login. The secrets are in files, because all users can read a command line.
as_author() { request --fail --cookie "$work/cookies" --header "@$work/nonce" "$@"; }

install_site() {
	printf 'admin_password=%s&admin_password2=%s' "$admin_password" "$admin_password" |
		request --fail --data weblog_title=Check --data user_name=admin --data-urlencode admin_email=admin@example.invalid \
			--data @- --output "$work/page" "$site/wp-admin/install.php?step=2" || fail "the installer of WordPress has failed"
	grep -q install-success "$work/page" || fail "the installer of WordPress did not report success"
}

# log_in stores the cookies and the nonce. WordPress redirects a valid login to the page with the nonce.
log_in() {
	printf 'pwd=%s' "$admin_password" |
		request --fail --cookie-jar "$work/cookies" --data log=admin --data @- --output "$work/page" \
			--data-urlencode "redirect_to=$site/wp-admin/admin-ajax.php?action=rest-nonce" "$site/wp-login.php" ||
		fail "the login to WordPress has failed"
	if grep -q '<html' "$work/page"; then
		fail "WordPress has rejected the password of its administrator"
	fi
	sed 's/^/X-WP-Nonce: /' "$work/page" >"$work/nonce"
}

# publish NAME publishes a post with the title NAME, and uploads 1 MiB of random text as NAME.txt.
publish() {
	head -c 786432 /dev/urandom | base64 >"$work/$1.txt"
	as_author --data status=publish --data "title=$1" --output /dev/null "$site/?rest_route=/wp/v2/posts" ||
		fail "WordPress has rejected the post $1"
	as_author --form "file=@$work/$1.txt;type=text/plain" --output "$work/page" "$site/?rest_route=/wp/v2/media&_fields=source_url" ||
		fail "WordPress has rejected the file $1.txt"
	tr -d '\134' <"$work/page" | sed -n 's/.*"source_url":"\([^"]*\)".*/\1/p' >"$work/$1.url" # JSON escapes slashes
	has_post "$1" || fail "the home page lacks the new post $1"
	has_file "$1" || fail "the site does not serve the new file $1.txt"
}

# has_post and has_file read the site as a visitor. A site that does not respond ends the check, because it proves no absence.
has_post() {
	request --fail --output "$work/page" "$site/" || fail "the request for the home page has failed"
	grep -q "$1" "$work/page"
}

has_file() {
	: >"$work/page"
	request --output "$work/page" "$(cat "$work/$1.url")" || fail "the request for the file $1.txt has failed"
	cmp -s "$work/page" "$work/$1.txt"
}

back_up() {
	backup_status=0
	kelp volume backup --namespace="$namespace" >"$work/backup" || backup_status=$?
	cat "$work/backup"
	backup=$(sed -n 's/^Backed up .* as \(volumes-[0-9a-z]*\)\.$/\1/p' "$work/backup")
	[ "$backup_status" = 0 ] || fail "kelp volume backup has failed"
	grep -q '^Backed up 2 of 2 volumes' "$work/backup" || fail "the backup does not contain both volumes"
}

# list_volumes prints the names of the PersistentVolumes whose claims are, or were, in the namespace.
list_volumes() {
	kubectl get persistentvolumes --output=jsonpath="{.items[?(@.spec.claimRef.namespace==\"$namespace\")].metadata.name}"
}

# prints_nothing COMMAND… succeeds if the command succeeds without output.
prints_nothing() {
	output=$("$@") || return
	[ -z "$output" ]
}

# delete_site deletes the namespace, its volumes, and their data in the trash.
delete_site() {
	if ! prints_nothing kubectl get namespace "$namespace" --ignore-not-found --output=name; then
		owned=$(kubectl get namespaces --selector="$label=true" --field-selector="metadata.name=$namespace" --output=name)
		[ -n "$owned" ] || fail "the namespace $namespace was not created by this script, so it stays"
		for volume in $(list_volumes); do # the StorageClass can have the policy Retain
			kubectl patch persistentvolume "$volume" --patch='{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}' >/dev/null
		done
		kubectl delete namespace "$namespace" --timeout="${limit}s"
	fi
	await "$limit" prints_nothing list_volumes || fail "the volumes of the namespace were not deleted"
	for claim in $claims; do
		kelp volume purge --yes "$namespace/$claim"
	done
	prints_nothing kelp volume list --deleted --namespace="$namespace" --output=name || fail "the trash still contains data of the namespace"
}

restore_volumes() {
	create_namespace
	for claim in $claims; do
		kelp volume restore --yes --snapshot="$backup" "$namespace/$claim" || fail "kelp volume restore has failed for the claim $claim"
	done
}

verify_site() {
	has_post before-the-backup || fail "the post is missing after the restore"
	has_file before-the-backup || fail "the uploaded file is missing or differs after the restore"
	if has_post after-the-backup || has_file after-the-backup; then
		fail "the site contains writes from after the backup, so its data does not come from the backup"
	fi
	# shellcheck disable=SC2016 # the container expands the variable
	kube exec mariadb-0 -- sh -c 'MYSQL_PWD=$MARIADB_PASSWORD mariadb-check -u wordpress wordpress' >"$work/tables" || fail "mariadb-check has failed"
	grep -q '^wordpress.wp_posts  *OK$' "$work/tables" || fail "mariadb-check does not report the table of posts as OK"
	if grep -v ' OK$' "$work/tables"; then
		fail "the restored database has a damaged table"
	fi
	log_in
	publish after-the-restore
}

list_backups() {
	for claim in $claims; do
		kelp volume list "$namespace/$claim" --output=name || return
	done
}

backup_deleted() {
	list_backups >"$work/backups" || return
	! grep -qx "$backup" "$work/backups"
}

# other_claims BACKUP prints the claims outside the namespace that the backup contains. Unlike the list of
# names, the table also has the deleted claims.
other_claims() {
	kelp volume list >"$work/claims" || return
	while read -r other _; do
		case $other in CLAIM | "$namespace"/*) continue ;; esac
		kelp volume list "$other" --output=name </dev/null >"$work/other" || return
		if grep -qx "$1" "$work/other"; then
			echo "$other"
		fi
	done <"$work/claims"
}

# report_backups names the backups that remain. An interrupted check has not learned the name of its own backup.
report_backups() {
	list_backups >"$work/backups" || fail "kelp volume list has failed"
	remaining=$(sort -u "$work/backups")
	for name in $remaining; do
		if [ "${name#volumes-}" != "$name" ] && prints_nothing other_claims "$name"; then
			echo "The backup $name stays. It contains only volumes of the check. To delete it, run: kelp volume forget $name"
		else
			echo "The backup $name stays, because it belongs to a snapshot or contains other volumes, too."
		fi
	done
}

# remove_all deletes only the backup of the check. Other backups of its claims can contain other volumes, too.
remove_all() {
	delete_site
	if [ -n "$backup" ] && ! backup_deleted; then
		grep -qx "$backup" "$work/backups" || fail "kelp volume list has failed"
		foreign=$(other_claims "$backup") || fail "kelp volume list has failed"
		if [ -n "$foreign" ]; then
			named=$backup
			backup=''
			fail "the backup $named was not made by this script, so it stays: it contains $(echo "$foreign" | head -n 1)"
		fi
		kelp volume forget --yes "$backup"
		await "$limit" backup_deleted || fail "kelp has not deleted the backup $backup"
	fi
	report_backups
}

print_verdict() {
	status=$?
	trap - EXIT
	set +e
	failed_step=$step
	begin ''
	[ "$status" = 0 ] || kube get pods,persistentvolumeclaims --request-timeout=30s
	rm -rf "$work"
	[ -z "$facts" ] || printf '\nMachine\n%s\n' "$facts"
	[ -z "$images" ] || printf '\nImages\n%s\n' "$images"
	printf '\nSteps\n%s\n' "$times"
	if [ "$status" = 0 ]; then
		echo "$success"
		exit 0
	fi
	cat <<END
FAILED in the step "$failed_step": ${reason:-a command has failed; its error is above}

The namespace $namespace is left for diagnosis with kelp doctor, unless it was already deleted.
The data of its volumes may be in the trash${backup:+, and in the backup $backup}. To remove all of that, run:

  sh $0 --remove $namespace${backup:+ $backup}
END
	exit 1
}

report_at_exit() {
	trap print_verdict EXIT
	trap 'fail "the check was interrupted"' HUP INT TERM
}

run_check() {
	check_server
	check_requirements
	namespace=wordpress-check-$(random 4)
	prints_nothing kubectl get namespace "$namespace" --ignore-not-found --output=name ||
		refuse "the namespace $namespace may exist already: run the check again"
	site=http://wordpress.$namespace.svc # WordPress also sends requests to itself
	database_password=$(random 18)
	root_password=$(random 18)
	admin_password=$(random 18)
	facts=$(print_facts)
	success='PASSED: the post and the uploaded file came back from the backup. The namespace and its backup are deleted.'
	report_at_exit

	begin 'download and start'
	create_namespace
	start_site
	images=$(kube get pods --output=jsonpath='{range .items[*].status.containerStatuses[*]}  {.image} {.imageID}{"\n"}{end}')
	begin 'install and publish'
	install_site
	log_in
	publish before-the-backup
	begin 'back up'
	back_up
	begin 'publish again and delete'
	publish after-the-backup
	delete_site
	begin 'restore'
	restore_volumes
	begin 'start again'
	start_site
	begin 'verify'
	verify_site
	begin 'clean up'
	remove_all
}

run_removal() {
	case $1 in
	wordpress-check-????????) ;;
	*) refuse "$1 is not the namespace of a check" ;;
	esac
	check_server
	namespace=$1
	backup=${2:-}
	success="Removed the namespace $namespace, its volumes and their data in the trash."
	report_at_exit
	begin 'clean up'
	remove_all
}

case $#:${1:-} in
0:) run_check ;;
[23]:--remove) run_removal "$2" "${3:-}" ;;
*) refuse "usage: sh $0 [--remove NAMESPACE [BACKUP]]" ;;
esac
