package repository

import (
	"encoding/json"
	"testing"
)

func TestFaultDecidesAndTextOnlyWithoutIt(t *testing.T) {
	t.Parallel()
	for stored, want := range map[string]struct{ missing, damaged bool }{
		`{}`: {},
		`{"fault": "missing", "problem": "other words"}`:               {missing: true},
		`{"fault": "damaged", "problem": "other words"}`:               {damaged: true},
		`{"fault": "damaged", "problem": "the repository is missing"}`: {damaged: true},
		`{"problem": "node a: the repository is missing: 404"}`:        {missing: true},
		`{"problem": "restic check: repository contains errors"}`:      {damaged: true},
		`{"problem": "restic check: signal: killed"}`:                  {},
	} {
		var r Record
		if err := json.Unmarshal([]byte(stored), &r); err != nil {
			t.Fatal(err)
		}
		if r.Missing() != want.missing || (r.Damage() != "") != want.damaged {
			t.Errorf("%s: missing is %t, and the damage is %q", stored, r.Missing(), r.Damage())
		}
	}
}

func TestOnlyDamageOutlastsAbsenceOfRepository(t *testing.T) {
	t.Parallel()
	for _, damage := range []string{"", "wrong bytes"} {
		var r Record
		r.SetDamage(damage)
		r.SetMissing()
		if r.Missing() != (damage == "") {
			t.Errorf("damage %q: the absent repository is %+v", damage, r)
		}
		r.SetFound()
		if r.Missing() || r.Problem != damage || r.Damage() != damage {
			t.Errorf("damage %q: the repository that is back is %+v", damage, r)
		}
	}
}
