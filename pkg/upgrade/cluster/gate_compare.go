package cluster

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

// ownerRolloutTime is what a workload gets if its owner has changed it: the default progress deadline of a
// Deployment.
const ownerRolloutTime = 10 * time.Minute

// compare returns what worked before and does not work now, given the faults of the previous look. What was
// deleted, scaled to zero or silenced meanwhile does not count.
func (l Look) compare(recorded []apis.Application, earlier []apis.GateFault) (found trouble) {
	before := map[string]apis.Application{}
	for _, a := range recorded {
		before[a.Key()] = a
	}
	for _, now := range l.Applications {
		was, worked := before[now.Key()]
		if !worked {
			continue
		}
		text, isExposed := now.worseThan(was)
		if text == "" && now.hidesExposure(earlier) {
			text = now.Address() + " answered without a login, and now limits the rate of requests"
			isExposed = true
		}
		if text != "" {
			found.add(now, text, isExposed)
			found.startTime = max(found.startTime, now.timeToStart(was))
		}
	}
	if len(found.faults) > 1 {
		found.message += fmt.Sprintf(" (and %d more)", len(found.faults)-1)
	}
	return found
}

// add adds a fault. A site has one fault for its verdict and all its requests.
func (f *trouble) add(s Seen, text string, isExposed bool) {
	isFirstExposure := isExposed && !slices.ContainsFunc(f.faults, func(other apis.GateFault) bool { return other.Exposed })
	if f.message == "" || isFirstExposure {
		f.message = s.ID + " does not work: " + text
	}
	i := indexOfFault(f.faults, s.ID)
	if i < 0 {
		i = len(f.faults)
		f.faults = append(f.faults, apis.GateFault{ID: s.ID})
	}
	f.faults[i].Exposed = f.faults[i].Exposed || isExposed
	if s.IsDown && !slices.Contains(f.down, s.ID) {
		f.down = append(f.down, s.ID)
	}
}

// worseThan returns how an application is worse than before, or "", and whether a protected site is open now.
func (s Seen) worseThan(was apis.Application) (text string, isExposed bool) {
	switch {
	case was.Pods > 0 && s.Pods >= was.Pods: // it was scaled up
		return "", false
	case s.Fault != "":
		return s.Fault, false
	case s.wasChangedSince(was), s.respondsAs(was):
		return "", false
	}
	text = fmt.Sprintf("%s answers %d instead of %d", s.Address(), s.Status, was.Status)
	switch {
	case !s.hasLostLogin(was):
		return text, false
	case isSuccess(s.Status):
		return text + ", so it is open to visitors without a login", true
	}
	return fmt.Sprintf("%s asked for a login, and now answers %d with a redirect that leads to no login", s.Address(), s.Status), true
}

// respondsAs reports whether a visitor gets the same kind of response as before, or a better response.
func (s Seen) respondsAs(was apis.Application) bool {
	return keepsStatus(was.Status, s.Status) && !s.hasLostLogin(was)
}

// hasLostLogin reports whether a site that asked for a login lets the visitor in. Many applications then answer with
// a redirect of their own.
func (s Seen) hasLostLogin(was apis.Application) bool {
	wasProtected := was.ToLogin || deniesAccess(was.Status)
	admits := s.Status >= http.StatusOK && s.Status < http.StatusBadRequest && !s.ToLogin
	return wasProtected && admits
}

// hidesExposure reports whether a site that was open at the previous look rejects the repeated request. That
// does not show that the site is protected again.
func (s Seen) hidesExposure(earlier []apis.GateFault) bool {
	if s.Status != http.StatusTooManyRequests {
		return false
	}
	i := indexOfFault(earlier, s.ID)
	return i >= 0 && earlier[i].Exposed
}

// wasChangedSince reports whether the owner has changed a route or a workload.
func (s Seen) wasChangedSince(was apis.Application) bool {
	return s.Revision != was.Revision
}

// timeToStart returns how long a failing workload may take before its time to recover begins.
func (s Seen) timeToStart(was apis.Application) time.Duration {
	if was.Pods > 0 && s.wasChangedSince(was) {
		return min(s.StartTime+ownerRolloutTime, maxStartTime)
	}
	return min(s.StartTime, maxStartTime)
}

// keepsStatus reports whether a visitor gets the same kind of response as before, or a better response. Both
// statuses are below 500.
func keepsStatus(before, now int) bool {
	switch {
	case before == now, before == http.StatusTooManyRequests, now == http.StatusTooManyRequests:
		return true
	case deniesAccess(before), deniesAccess(now):
		return false
	case before >= http.StatusBadRequest: // the gate had not found a page that works
		return true
	}
	return before/100 == now/100
}

func deniesAccess(status int) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

func isSuccess(status int) bool {
	return status >= http.StatusOK && status < http.StatusMultipleChoices
}
