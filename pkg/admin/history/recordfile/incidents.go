package recordfile

import (
	"database/sql"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

// Format 7 has no such table, and ignores it.
const incidentsTable = `CREATE TABLE IF NOT EXISTS incidents (id INTEGER PRIMARY KEY, type TEXT, code TEXT, node TEXT, object TEXT, start INTEGER,
	end INTEGER, kind TEXT, name TEXT, severity TEXT, state TEXT, after TEXT, summary TEXT, caused_by TEXT, owner TEXT, era INTEGER,
	UNIQUE (start, type, code, node, object))`

// The first end of an incident stays, because a restored cluster ends it again. The era keeps an open one from expiring.
const putIncident = `INSERT INTO incidents (type, code, node, object, start, end, kind, name, severity, state, after, summary, caused_by, owner, era)
	VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)
	ON CONFLICT DO UPDATE SET (end, severity, state, after, summary, caused_by, era) =
		(excluded.end, excluded.severity, excluded.state, excluded.after, excluded.summary, excluded.caused_by, excluded.era)
	WHERE end = 0 AND (end, severity, summary, caused_by, era) != (excluded.end, excluded.severity, excluded.summary, excluded.caused_by, excluded.era)`

func putIncidents(tx *sql.Tx, list []period.Incident) error {
	if len(list) == 0 {
		return nil
	}
	sum, err := coarse.head(tx)
	if err != nil {
		return err
	}
	for _, in := range list {
		owner := record.Key{Kind: in.Kind, Name: in.Name}.Owner()
		_, err := tx.Exec(putIncident, in.Type, in.Code, in.Node, in.Object, in.Start.Unix(), max(in.End.Unix(), 0),
			in.Kind, in.Name, in.Severity, in.State, in.After, in.Summary, in.CausedBy, owner, sum.id)
		if err != nil {
			return err
		}
	}
	return limitRows(tx, "incidents", maxEvents/2)
}

func readIncidents(tx *sql.Tx, s record.Selection) (list []period.Incident, err error) {
	const query = `SELECT type, code, node, object, start, end, kind, name, severity, state, after, summary, caused_by FROM incidents
		WHERE start >= ?1 AND start < ?2 OR end >= ?1 AND end < ?2 ORDER BY id`
	var in period.Incident
	var start, end int64
	columns := []any{&in.Type, &in.Code, &in.Node, &in.Object, &start, &end, &in.Kind, &in.Name, &in.Severity, &in.State, &in.After, &in.Summary, &in.CausedBy}
	err = each(tx, columns, func() {
		in.Start = time.Unix(start, 0).UTC()
		in.End = time.Time{}
		if end > 0 {
			in.End = time.Unix(end, 0).UTC()
		}
		list = append(list, in)
	}, query, s.From.Time().Unix(), s.To.Time().Unix())
	return list, err
}
