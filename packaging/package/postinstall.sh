#!/bin/sh
# Runs after the package's files are installed. The arguments of a .deb are "configure" and the
# previous version, the argument of an .rpm is the number of installed versions.
set -e

case ${1:-} in
configure) before=${2:-} ;;
1) before='' ;;
[2-9]*) before=another ;;
*) exit 0 ;;
esac

for name in kubectl ctr crictl; do
	command -v $name >/dev/null || ln -s kelp /usr/bin/$name
done

# Enable the service, unless the administrator has disabled it.
if command -v deb-systemd-helper >/dev/null; then
	deb-systemd-helper unmask kelp.service >/dev/null || true
	if deb-systemd-helper --quiet was-enabled kelp.service; then
		deb-systemd-helper enable kelp.service >/dev/null || true
	else
		deb-systemd-helper update-state kelp.service >/dev/null || true
	fi
elif [ -z "$before" ]; then
	systemctl --quiet preset kelp.service || true
fi

[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
if [ -n "$before" ] && ! /usr/bin/kelp upgrade check-data; then
	echo "kelp was not restarted, and this version will not start: install one that supports the data" >&2
elif [ -n "$before" ]; then
	# Pods keep running.
	systemctl try-restart kelp.service kelp-agent.service || true
else
	cat <<END
kelp is installed but not started.
  To start a server:  systemctl enable --now kelp
  To start an agent:  set the server's address and a token in /etc/kelp/config.yaml, then run
                      systemctl disable kelp; systemctl enable --now kelp-agent
END
fi
