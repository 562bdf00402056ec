package recordfile

import (
	"database/sql"
	"encoding/json"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
)

// maxEvents limits the timeline of a file.
const maxEvents = 10_000

func addEvents(tx *sql.Tx, events []period.Event) error {
	if len(events) == 0 {
		return nil
	}
	sum, err := coarse.head(tx)
	if err != nil {
		return err
	}
	for _, e := range events {
		const insert = "INSERT INTO events (time, type, kind, name, severity, text, owner, era) VALUES (?, ?, ?, ?, ?, ?, ?, ?)"
		owner := record.OwnerOf(e)
		if _, err := tx.Exec(insert, e.Time.Unix(), e.Type, e.Kind, e.Name, e.Severity, e.Text, owner, sum.id); err != nil {
			return err
		}
	}
	return limitRows(tx, "events", maxEvents)
}

// limitRows deletes the oldest rows of the owners that have most, so that none displaces the others.
func limitRows(tx *sql.Tx, table string, most int) error {
	for {
		var count int
		if err := tx.QueryRow("SELECT count(*) FROM " + table).Scan(&count); err != nil || count <= most {
			return err
		}
		var owner string
		largest := "SELECT owner, count(*) AS n FROM " + table + " GROUP BY owner ORDER BY n DESC, min(id) LIMIT 1"
		if err := tx.QueryRow(largest).Scan(&owner, &count); err != nil {
			return err
		}
		oldest := "SELECT id FROM " + table + " WHERE CAST(owner AS TEXT) = ? ORDER BY id LIMIT ?"
		if _, err := tx.Exec("DELETE FROM "+table+" WHERE id IN ("+oldest+")", owner, count/10+1); err != nil {
			return err
		}
	}
}

func readEvents(tx *sql.Tx, s record.Selection) (list []period.Event, err error) {
	var e period.Event
	var seconds int64
	err = each(tx, []any{&seconds, &e.Type, &e.Kind, &e.Name, &e.Severity, &e.Text}, func() {
		e.Time = time.Unix(seconds, 0).UTC()
		list = append(list, e)
	}, "SELECT time, type, kind, name, severity, text FROM events WHERE time >= ? AND time < ? ORDER BY id", s.From.Time().Unix(), s.To.Time().Unix())
	return list, err
}

func writeMarks(tx *sql.Tx, marks record.Marks) error {
	text, _ := json.Marshal(marks) // only strings
	_, err := tx.Exec("INSERT INTO marks VALUES (1, ?) ON CONFLICT DO UPDATE SET marks = excluded.marks WHERE marks != excluded.marks", text)
	return err
}

func readMarks(tx *sql.Tx) (marks record.Marks, err error) {
	var text []byte
	err = each(tx, []any{&text}, func() { _ = json.Unmarshal(text, &marks) }, "SELECT marks FROM marks") // damaged ones are none
	return marks, err
}
