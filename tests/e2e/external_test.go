//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// database is an external datastore on a separate host.
type database struct {
	start  string // a script that starts it at $ADDRESS, with the certificates in /etc/db
	config string // kelp's configuration; %s is the address
	unit   string // a systemd unit that the test pauses, if set
}

const dbPassword = "a-password-that-is-in-no-log"

// databases are the supported external datastores.
var databases = map[string]database{
	"etcd": {
		// The GODEBUG setting of this module, with which it is built, disables HTTP/2.
		start: `systemd-run -q --unit=db --setenv=GODEBUG=http2server=1 /usr/local/bin/etcd --name=db --data-dir=/var/tmp/etcd --client-cert-auth --trusted-ca-file=/etc/db/ca.crt --cert-file=/etc/db/db.crt --key-file=/etc/db/db.key \
			--listen-client-urls=https://$ADDRESS:2379 --advertise-client-urls=https://$ADDRESS:2379`,
		config: "datastore: {endpoint: 'https://%s:2379', caFile: /etc/db/ca.crt, certFile: /etc/db/db.crt, keyFile: /etc/db/db.key}\n",
	},
	"postgres": {
		start: `bin=$(ls -d /usr/lib/postgresql/*/bin | tail -1); mkdir -p /var/tmp/pg; chown postgres /var/tmp/pg /etc/db/db.key; chmod 600 /etc/db/db.key; echo ` + dbPassword + ` >/etc/db/password
			chmod 644 /etc/db/password
			setpriv --reuid=postgres --regid=postgres --clear-groups $bin/initdb -D /var/tmp/pg -U kelp --auth=scram-sha-256 --pwfile=/etc/db/password >/dev/null
			echo "hostssl all all 0.0.0.0/0 scram-sha-256" >>/var/tmp/pg/pg_hba.conf
			systemd-run -q --unit=db --uid=postgres $bin/postgres -D /var/tmp/pg -c listen_addresses=$ADDRESS -c unix_socket_directories=/tmp -c ssl=on -c ssl_cert_file=/etc/db/db.crt -c ssl_key_file=/etc/db/db.key`,
		config: "datastore: {endpoint: 'postgres://kelp:" + dbPassword + "@%s:5432/kelp', caFile: /etc/db/ca.crt}\n",
		unit:   "db",
	},
	"mysql": {
		start: `mkdir -p /var/tmp/my; chown mysql /var/tmp/my /etc/db/db.key
			mariadb-install-db --no-defaults --user=mysql --datadir=/var/tmp/my --auth-root-authentication-method=normal >/dev/null
			printf "CREATE USER kelp@'%%' IDENTIFIED BY '` + dbPassword + `' REQUIRE SSL;\nGRANT ALL ON *.* TO kelp@'%%';\n" >/etc/db/init.sql
			systemd-run -q --unit=db mariadbd --no-defaults --user=mysql --datadir=/var/tmp/my --socket=/tmp/my.sock --pid-file=/tmp/my.pid --bind-address=$ADDRESS --init-file=/etc/db/init.sql --ssl-cert=/etc/db/db.crt --ssl-key=/etc/db/db.key --ssl-ca=/etc/db/ca.crt`,
		config: "datastore: {endpoint: 'mysql://kelp:" + dbPassword + "@tcp(%s:3306)/kelp', caFile: /etc/db/ca.crt}\n",
	},
}

// buildEtcd builds upstream etcd.
func buildEtcd(t *testing.T) string {
	t.Helper()
	return scenario.BuildProgram(t, ".", "etcd", "go.etcd.io/etcd/server/v3")
}

// Two servers start at the same time with an external datastore. Each can fail, also permanently.
func TestExternalDatastores(t *testing.T) {
	for name, db := range databases {
		t.Run(name, func(t *testing.T) {
			scenario.NeedHosts(t, 3)
			etcd := buildEtcd(t)
			short := name[:2]
			h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: short + "-db", Bind: map[string]string{"/usr/local/bin/etcd": etcd}})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if err := h.Stop(context.WithoutCancel(t.Context())); err != nil {
					t.Error(err)
				}
			})
			if out, err := h.Shell(t.Context(), "ADDRESS="+h.Address+scenario.CreateCertificates+db.start); err != nil {
				t.Fatal(err, out)
			}
			checkExternalDatastore(t, short, h, db)
		})
	}
}

// checkExternalDatastore runs the test with a database that has been started.
func checkExternalDatastore(t *testing.T, short string, h *hosts.Host, db database) {
	config := fmt.Sprintf(db.config, h.Address) + "token: the-secret-of-all-servers-here\n"
	one, two := scenario.OwnServer(t, scenario.SpecNamed(short+"-one"), config), scenario.OwnServer(t, scenario.SpecNamed(short+"-two"), config)
	for _, s := range []*scenario.Server{one, two} {
		for _, file := range []string{"ca.crt", "db.crt", "db.key"} {
			text, err := h.ReadFile(t.Context(), "/etc/db/"+file)
			if err != nil {
				t.Fatal(err)
			}
			s.MustWriteFile(t, "/etc/db/"+file, text+"\n")
		}
		s.MustShell(t, "chmod 600 /etc/db/db.key; systemctl start --no-block kelp")
	}
	for _, s := range []*scenario.Server{one, two} {
		hosts.Eventually(t, scenario.Ready, "both servers are ready nodes of one cluster", func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "get", "nodes", "--no-headers")
			if err == nil && strings.Count(out, " Ready ") != 2 {
				err = errors.New(out)
			}
			return err
		})
	}
	namespace := one.Namespace(t, "external") // server one still exists when it is deleted
	scenario.CheckConnectivity(t, two, namespace, one, two)
	l := scenario.StartLedger(t, two.Client(t))
	l.AwaitWrites(t, scenario.Soon)

	if db.unit != "" {
		before := one.PID(t) + two.PID(t)
		pauseUnit(t, h, db.unit, func() {
			one.AwaitDiagnosis(t, scenario.Stall, "problem", "datastore: the datastore does not respond", "reachable from this machine")
		})
		l.AwaitWrites(t, 3*scenario.Soon)
		if after := one.PID(t) + two.PID(t); after != before {
			t.Errorf("kelp restarted while the datastore was paused: the processes were %s and are %s", before, after)
		}
	}
	// A server that has lost only its keys gets them from the datastore.
	one.MustStopKelp(t)
	one.MustShell(t, "rm -r "+scenario.TLSDir)
	one.MustStartKelp(t)
	one.AwaitOutput(t, caKeysHash, two.MustShell(t, caKeysHash))
	// The first server loses its data and joins as a new machine.
	if err := one.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	l.AwaitWrites(t, 2*scenario.Soon)
	two.MustKubectl(t, "delete", "node", one.Name)
	one.MustWriteFile(t, "/usr/local/bin/kelp-killall.sh", scenario.Packaged(t, "kelp-killall.sh"))
	one.MustShell(t, "systemctl reset-failed kelp; sh /usr/local/bin/kelp-killall.sh; mv "+scenario.DataDir+"/server "+scenario.DataDir+"/server.old; mv "+scenario.DataDir+"/agent "+scenario.DataDir+"/agent.old")
	one.MustStartKelp(t)
	two.AwaitNode(t, one.Name, scenario.Joined)
	l.AwaitWrites(t, scenario.Soon)
	l.CheckWrites(t, one.Client(t))
	for _, s := range []*scenario.Server{one, two} {
		if out := s.Log(t); strings.Contains(out, dbPassword) {
			t.Error("the password is in the log")
		}
		if out := s.MustShell(t, "tr '\\0' ' ' </proc/$(systemctl show --property=MainPID --value kelp)/cmdline"); strings.Contains(out, dbPassword) {
			t.Error("the password is on the command line")
		}
	}
	// A server with access to the datastore, but another token, cannot join.
	two.MustStopKelp(t)
	two.MustShell(t, "mv "+scenario.DataDir+"/server "+scenario.DataDir+"/server.old; sed -i s/^token:.*/token:\\ another-secret-altogether/ /etc/kelp/config.yaml")
	r, err := two.Exec(t.Context(), "", "timeout", "300", hosts.KelpPath, "server")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "cannot be decrypted") {
		t.Errorf("kelp server with another token: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
}

// pauseUnit pauses the processes of a unit for longer than the duration of leases, and calls
// meanwhile.
func pauseUnit(t *testing.T, h *hosts.Host, unit string, meanwhile func()) {
	t.Helper()
	if _, err := h.Run(t.Context(), "systemctl", "kill", "--signal=STOP", unit); err != nil {
		t.Fatal(err)
	}
	paused := time.Now()
	meanwhile()
	scenario.WaitUntilElapsed(t, paused, scenario.Stall)
	if _, err := h.Run(t.Context(), "systemctl", "kill", "--signal=CONT", unit); err != nil {
		t.Fatal(err)
	}
}
