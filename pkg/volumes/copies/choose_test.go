package copies

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

var noon = time.Date(2027, 1, 2, 12, 0, 0, 0, time.UTC)

// parse returns copies, the newest first, from words such as "b1", "t2:replaced" or "d3@two/other".
// The letter is the kind, and the digit the hour of the data. Then come the state, the node and the volume.
func parse(text string) (all []Copy) {
	for word := range strings.FieldsSeq(text) {
		word, volume, _ := strings.Cut(word, "/")
		word, node, _ := strings.Cut(word, "@")
		name, state, _ := strings.Cut(word, ":")
		volume = cmp.Or(volume, "pv")
		c := Copy{State: State(cmp.Or(state, string(Usable))), Claim: "shop/db", Identity: Identity{volume, volume}, Node: cmp.Or(node, "one")}
		c.Time = noon.Add(time.Duration(name[1]-'0') * time.Hour)
		switch name[0] {
		case 'b':
			c.Kind = Backup
			c.Node = node
			c.Backup.ID = name
			c.Backup.Set = "set-" + name
			c.Backup.Repository.Location.Server = node
		case 'd':
			c.Kind = Directory
			c.Path = name
		default:
			c.Kind = Trash
			c.Entry.ID = name
			c.Entry.Deleted = c.Time
			c.Entry.Reason = map[byte]volumedir.Reason{'t': volumedir.ClaimDeleted, 'm': volumedir.VolumeMoved, 'l': volumedir.NodeLost}[name[0]]
		}
		all = append(all, c)
	}
	Facts{Now: noon.AddDate(0, 0, 1)}.order(all)
	return all
}

func namesOf(list ...Copy) string {
	var names []string
	for _, c := range list {
		names = append(names, c.Backup.ID+c.Entry.ID+c.Path)
	}
	return strings.Join(names, " ")
}

func TestChoose(t *testing.T) {
	t.Parallel()
	own := Identity{"pv", "pv"}
	restore := Rule{Wants: Backup}
	undelete := Rule{Wants: Trash}
	lost := Rule{Of: own, Into: "pv", Without: "gone"}
	refill := Rule{Wants: Backup, Snapshot: "set-b1", OrNewest: true, Of: own, Into: "pv", KeepsOn: "one"}
	with := func(r Rule, p Preference) Rule {
		r.Prefer = p
		return r
	}
	for name, c := range map[string]struct {
		copies                   string
		rule                     Rule
		taken, newer, passedOver string
		err                      string
	}{
		"a snapshot keeps its meaning":           {copies: "b1 b2 b3 t4", rule: refill, taken: "b1", newer: "t4", passedOver: "t4 b3"},
		"the flag takes the trash":               {copies: "b1 t4", rule: with(refill, PreferNewest), taken: "t4"},
		"the flag takes a later backup":          {copies: "b1 m2 b3", rule: with(refill, PreferNewest), taken: "b3"},
		"the snapshot lacks the volume":          {copies: "b2 t3", rule: refill, taken: "t3"},
		"only backups are wanted":                {copies: "b2 t3", rule: with(refill, PreferBackup), taken: "b2", newer: "t3", passedOver: "t3"},
		"a damaged backup gives way":             {copies: "b1:damaged t0", rule: refill, taken: "t0", passedOver: "b1"},
		"a damaged backup is the last resort":    {copies: "b1:damaged", rule: refill, taken: "b1"},
		"a failed freeze is passed over":         {copies: "b1 b2:not-consistent", rule: restore, taken: "b1", passedOver: "b2"},
		"a failed freeze is worse than damage":   {copies: "b1:damaged b2:not-consistent", rule: lost, taken: "b1", passedOver: "b2"},
		"a failed freeze can be named":           {copies: "b1:not-consistent b2", rule: Rule{Wants: Backup, Snapshot: "set-b1"}, taken: "b1", newer: "b2", passedOver: "b2"},
		"a restore asks for that name":           {copies: "b1:not-consistent", rule: restore, err: "only by name: kelp volume restore shop/db --snapshot set-b1"},
		"a lost node asks for that name":         {copies: "b1:not-consistent", rule: lost, err: "it has no consistent backup"},
		"no flag replaces that name":             {copies: "b1:not-consistent", rule: with(restore, PreferNewest), err: "only by name"},
		"the flag passes over a failed freeze":   {copies: "t0 b1:not-consistent", rule: with(restore, PreferNewest), taken: "t0", passedOver: "b1"},
		"a namespace avoids a failed freeze":     {copies: "b0 b1:not-consistent", rule: refill, taken: "b0", passedOver: "b1"},
		"a namespace asks for that name":         {copies: "b1:not-consistent", rule: with(refill, PreferBackup), err: "only by name"},
		"a rollback offers both backups":         {copies: "b0 b1:not-consistent", rule: Rule{Wants: Backup, Snapshot: "set-b1", RollsBack: true}, err: "--snapshot set-b1; the claim has the backup in set-b0"},
		"a reinstall is another volume":          {copies: "b1 t2 t3/new", rule: with(refill, PreferNewest), taken: "t2", passedOver: "t3"},
		"another volume is never taken":          {copies: "t3/new b2/new", rule: refill, err: "no copy in the trash; the claim has t3"},
		"a directory on the target stays":        {copies: "b1 d2", rule: refill, taken: "d2"},
		"a directory needs the volume's name":    {copies: "b1 d2/new", rule: with(refill, PreferNewest), taken: "b1", passedOver: "d2"},
		"a lost node gets the newest":            {copies: "d9:unreachable@gone b1 m2", rule: lost, taken: "m2", passedOver: "d9"},
		"a lost node gets a backup on request":   {copies: "b1 m2", rule: with(lost, PreferBackup), taken: "b1", newer: "m2", passedOver: "m2"},
		"nothing on the lost node counts":        {copies: "b1 b2@gone t3@gone", rule: lost, taken: "b1", passedOver: "t3 b2"},
		"its only backups are there":             {copies: "b2@gone", rule: lost, err: "on gone itself"},
		"replaced data needs a person":           {copies: "b1 t2:replaced", rule: lost, taken: "b1", passedOver: "t2"},
		"a stranger's data needs a person":       {copies: "b1 t2:unconfirmed@evil", rule: lost, taken: "b1", passedOver: "t2"},
		"older data of a lost node is named":     {copies: "l1 b2", rule: lost, taken: "b2", passedOver: "l1"},
		"a claim that runs goes back":            {copies: "b1 t2 d9:in-use", rule: restore, taken: "b1", passedOver: "d9 t2"},
		"a claim that runs has its newest":       {copies: "b1 d9:in-use", rule: with(restore, PreferNewest), taken: "d9"},
		"a restore without a backup":             {copies: "t2", rule: restore, err: "it has no backup; the claim has t2"},
		"the flag needs no backup":               {copies: "t2", rule: with(restore, PreferNewest), taken: "t2"},
		"two claims have had the name":           {copies: "b1 b2/new", rule: restore, err: "ambiguous"},
		"a wrong name stays an error":            {copies: "b1 t2", rule: Rule{Wants: Backup, Snapshot: "typo", Prefer: PreferNewest}, err: "snapshot typo has no backup"},
		"the beginning of one name":              {copies: "b1", rule: Rule{Wants: Backup, Snapshot: "set"}, taken: "b1"},
		"the beginning of two names":             {copies: "b1 b2", rule: Rule{Wants: Backup, Snapshot: "set"}, err: "only the beginning"},
		"an undelete meets a newer backup":       {copies: "m1 b2", rule: undelete, taken: "m1", newer: "b2", passedOver: "b2"},
		"an undelete names the earlier claim":    {copies: "t1/old t2", rule: undelete, taken: "t2", passedOver: "t1"},
		"an undelete names all replaced data":    {copies: "t1:replaced t2:replaced d9:in-use", rule: undelete, taken: "t2", passedOver: "d9 t1"},
		"an undelete takes an undisputed entry":  {copies: "m1@a t2:unconfirmed@b", rule: undelete, taken: "t2"},
		"an undelete trusts no disputed entry":   {copies: "t1@a t2:unconfirmed@b", rule: undelete, err: "--id t1"},
		"an undelete takes the entry of an ID":   {copies: "t1@a t2:unconfirmed@b", rule: Rule{Wants: Trash, Entry: "t1"}, taken: "t1", passedOver: "t2"},
		"an undelete names the backup otherwise": {copies: "b1", rule: undelete, err: "kelp volume restore shop/db --snapshot set-b1"},
	} {
		got, err := Choose(parse(c.copies), c.rule)
		if (err != nil) != (c.err != "") || !strings.Contains(fmt.Sprint(err), c.err) {
			t.Errorf("%s: the error is %v, want %q", name, err, c.err)
		}
		newer := ""
		if got.Newer != nil {
			newer = namesOf(*got.Newer)
		}
		if namesOf(got.Taken) != c.taken || newer != c.newer || namesOf(got.PassedOver...) != c.passedOver {
			t.Errorf("%s: takes %q, proposes %q and passes over %q", name, namesOf(got.Taken), newer, namesOf(got.PassedOver...))
		}
		if len(got.Notes()) != len(got.PassedOver) {
			t.Errorf("%s: the notes are %q", name, got.Notes())
		}
	}
}
