package maintenance

import (
	"strings"
	"testing"
	"time"
)

const (
	mb = 1 << 20
	gb = 1 << 30
)

func TestNextMember(t *testing.T) {
	t.Parallel()
	now := time.Now()
	half := Member{Name: "half", Size: 400 * mb, InUse: 100 * mb, Quota: 8 * gb}
	leader := half
	leader.Name, leader.Leader = "leader", true
	recent := half
	recent.Defragmented = now.Add(-time.Minute)
	for name, c := range map[string]struct {
		members []Member
		alarm   bool
		want    string
	}{
		"nothing":                      {nil, false, ""},
		"small":                        {[]Member{{Size: 50 * mb, InUse: mb, Quota: 8 * gb}}, false, ""},
		"mostly used":                  {[]Member{{Size: 400 * mb, InUse: 300 * mb, Quota: 8 * gb}}, false, ""},
		"mostly free":                  {[]Member{half}, false, "half"},
		"the leader last":              {[]Member{leader, half}, false, "half leader"},
		"a learner":                    {[]Member{{Learner: true, Size: 400 * mb, InUse: mb}, leader}, true, "leader"},
		"only the leader":              {[]Member{leader}, false, "leader"},
		"defragmented recently":        {[]Member{recent}, false, ""},
		"with an alarm":                {[]Member{recent}, true, "half"},
		"nearly full, some of it free": {[]Member{{Name: "full", Size: 6 * gb, InUse: 5 * gb, Quota: 8 * gb}}, false, "full"},
		"nearly full, nothing free":    {[]Member{{Name: "full", Size: 6 * gb, InUse: 6*gb - mb, Quota: 8 * gb}}, false, ""},
		"keeps the alarm, seems full":  {[]Member{{Name: "full", Size: gb, InUse: gb, Quota: gb}}, true, "full"},
		"keeps the alarm, is full":     {[]Member{{Size: gb, InUse: gb, Quota: gb, Defragmented: now}}, true, ""},
		"unknown quota":                {[]Member{{Size: 6 * gb, InUse: 5 * gb}}, false, ""},
	} {
		var got []string
		for _, m := range dueMembers(c.members, c.alarm, now) {
			got = append(got, m.Name)
		}
		if strings.Join(got, " ") != c.want || (len(got) > 0) != (c.want != "") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestAlarmStaysWhileSizeOfLeaderIsUnknown(t *testing.T) {
	t.Parallel()
	if belowQuota(nil) || belowQuota([]Member{{Size: mb, Quota: gb}}) || !belowQuota([]Member{{Leader: true, Size: mb, Quota: gb}}) {
		t.Error("the alarm does not depend on the response of the leader")
	}
}

func TestProblems(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		u    Usage
		want string
	}{
		"unknown":      {Usage{}, ""},
		"enough space": {Usage{Size: gb, Quota: 8 * gb, DiskFree: 10 * gb, DiskSize: 100 * gb}, ""},
		"70 %":         {Usage{Size: 6 * gb, Quota: 8 * gb}, "75 % of its quota"},
		"alarm":        {Usage{Size: 8 * gb, Quota: 8 * gb, Alarm: true}, "read-only: the database has reached its quota"},
		"disk":         {Usage{DiskFree: 100 * mb, DiskSize: 100 * gb}, "only 100 MiB left on the disk of the datastore"},
		"small disk":   {Usage{DiskFree: 900 * mb, DiskSize: 4 * gb}, ""},
	} {
		err := c.u.problem()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
