package kine

import (
	"cmp"
	"net/url"
	"time"

	"github.com/k3s-io/kine/pkg/drivers"
	"github.com/k3s-io/kine/pkg/drivers/generic"
	"github.com/k3s-io/kine/pkg/tls"

	"github.com/kelp-project/kelp/pkg/datastore/room"

	// Package endpoint would import all drivers, also those of databases that no setting selects.
	_ "github.com/k3s-io/kine/pkg/drivers/mysql"
	_ "github.com/k3s-io/kine/pkg/drivers/pgsql"
)

// Remote is an SQL database on another machine.
type Remote struct {
	Endpoint string // postgres://… or mysql://…, possibly with a password
	CAFile   string // the CA of the server's certificate
	CertFile string // the client certificate, if required
	KeyFile  string
}

// maxRemoteConnections is the connection limit of one server. PostgreSQL allows 100 by default.
const maxRemoteConnections = 25

// Options are the database and the socket of a store.
type Options struct {
	Remote *Remote // instead of File
	File   string  // the SQLite database
	Socket string  // the unix socket for clients
	// Room keeps room in File for a full disk. It can be nil.
	Room *room.Guard
	// synchronous is SQLite's setting of the same name, by default FULL. Only a benchmark sets it:
	// NORMAL can lose acknowledged writes on a power failure.
	synchronous string
}

// dsn returns the data source name for kine's driver.
func (o Options) dsn() string {
	params := url.Values{
		"_journal_mode":    {"WAL"},
		"_synchronous":     {cmp.Or(o.synchronous, "FULL")},
		"_busy_timeout":    {"30000"}, // ms to wait for a lock; kine's default
		"_txlock":          {"immediate"},
		"_stmt_cache_size": {"20"}, // kine's default
		// VACUUM rewrites the whole file, so shrinker runs it only if that is worth it.
		"_kine_disable_startup_vacuum": {"1"},
		// Without this, kine truncates the log at a start, which frees its room.
		"_kine_disable_compact_wal_checkpoint": {"1"},
	}
	return o.File + "?" + params.Encode()
}

const (
	// notifyInterval is the interval of watch progress notifications for watches without events. The
	// API server watches 60 kinds of objects, and each notification passes through a dozen
	// goroutines: with kine's default of 5 s, that would be a sixth of the idle CPU time. The API
	// server requests further notifications for consistent reads. The interval must be shorter than
	// that of compactions, so that a watch can resume.
	notifyInterval = time.Minute
	// emulatedVersion is the minimum version of etcd for consistent reads from the cache.
	emulatedVersion = "3.6.11"
)

// driverConfig returns the configuration of kine's driver. kine sets defaults on its command line
// only, so every field is set here.
func (o Options) driverConfig() *drivers.Config {
	cfg := &drivers.Config{
		DataSourceName: o.dsn(),
		ConnectionPoolConfig: generic.ConnectionPoolConfig{
			MaxIdle:     20,
			MaxIdleTime: 2 * time.Minute,
		},
		CompactInterval:  0, // the API server compacts
		CompactTimeout:   5 * time.Second,
		CompactMinRetain: 1000,
		CompactBatchSize: 1000,
		PollBatchSize:    500,
		// Writes of this process notify watches directly. Polling finds those of other servers.
		PollInterval: time.Second,
	}
	if o.Remote != nil {
		cfg.Endpoint = o.Remote.Endpoint
		cfg.BackendTLSConfig = tls.Config{CAFile: o.Remote.CAFile, CertFile: o.Remote.CertFile, KeyFile: o.Remote.KeyFile}
		cfg.ConnectionPoolConfig.MaxOpen = maxRemoteConnections
	}
	return cfg
}
