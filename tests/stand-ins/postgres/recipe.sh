# shellcheck shell=bash
# Stands in for postgres:17.
add_user postgres 999 /var/lib/postgresql
install -d -m 1777 -o 999 -g 999 var/lib/postgresql{,/data} run/postgresql

take /usr/bin/setpriv /usr/share/postgresql/17
take /usr/lib/postgresql/17/bin/{initdb,pg_amcheck,pg_basebackup,pg_ctl,pg_dump,pg_dumpall,pg_isready,pgbench,postgres,psql}
take /usr/lib/postgresql/17/lib/{amcheck,dict_snowball,libpqwalreceiver,plpgsql}.so
rm -rf usr/share/postgresql/17/man
echo "listen_addresses = '*'" >>usr/share/postgresql/17/postgresql.conf.sample
