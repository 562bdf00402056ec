package standby

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// setUpAdvice is the remedy for a machine without btrfs.
const setUpAdvice = `install btrfs-progs, and put the storage directory on btrfs: see "Standby copies" in the manual`

// Place returns the server for a new copy of the claim, or why there is none. It takes the one to avoid
// in no case, and one on which the pods would not fit only if they fit on none.
func (v View) Place(avoid string) (string, error) {
	if err := v.checkVolume(); err != nil {
		return "", err
	}
	var suited []Machine
	var reasons []string
	var repair string
	remedy := "join another server, or move the volume to an agent"
	for _, m := range v.servers() {
		if m.Name == v.Node || m.Name == avoid {
			continue
		}
		if err := v.checkServer(m); err != nil {
			reasons = append(reasons, err.Error())
			remedy = hint.Of(err)
			if v.onlyNeedsRepair(m) {
				repair = remedy
			}
			continue
		}
		suited = append(suited, m)
	}
	if len(suited) == 0 {
		return "", hint.New(cmp.Or(strings.Join(reasons, "; "), "there is no server besides its node "+v.Node), cmp.Or(repair, remedy))
	}
	fitting := slices.DeleteFunc(slices.Clone(suited), func(m Machine) bool { return !v.misfit(m.Name).Fits() })
	if len(fitting) > 0 {
		suited = fitting
	}
	return slices.MaxFunc(suited, func(a, b Machine) int { return cmp.Compare(a.Room, b.Room) }).Name, nil
}

// LackingRoom returns the servers that could get a copy of the claim with more free space, without the one to avoid.
func (v View) LackingRoom(avoid string) (names []string) {
	if v.checkVolume() != nil {
		return nil
	}
	for _, m := range v.servers() {
		if m.Name == v.Node || m.Name == avoid || m.check() != nil {
			continue
		}
		if m.Room <= v.Bytes && !v.misfit(m.Name).Forbidden {
			names = append(names, m.Name)
		}
	}
	return names
}

// onlyNeedsRepair reports whether a server that cannot have a copy may be meant for one, unlike a witness.
func (v View) onlyNeedsRepair(m Machine) bool {
	if !m.writes() {
		return true
	}
	return m.Unsuited == "" && !v.misfit(m.Name).Forbidden
}

// checkVolume returns why no server can have a copy.
func (v View) checkVolume() error {
	if err := v.checkClaim(); err != nil {
		return err
	}
	if v.Node == "" {
		return hint.New("it is ephemeral, or not of the class local-path", "use a persistent local-path claim, or remove the annotation "+Annotation)
	}
	if v.NodePath != "" {
		return hint.New("its volume is in "+v.NodePath+", and only the default directory has standby copies",
			"kelp volume move "+v.Claim+" --dir default, or remove the annotation "+Annotation)
	}
	node := v.Machines[v.Node]
	if err := node.check(); err != nil {
		return err
	}
	subvolume, present := node.Volumes[v.Directory]
	switch {
	case !present:
		return hint.New("its volume is missing on node "+v.Node, "kelp doctor")
	case subvolume == "" && v.Unconverted != "":
		return hint.New("its conversion to a subvolume has failed: "+v.Unconverted, "correct the cause, remove the annotation "+Annotation+", and set it again")
	}
	return nil
}

func (v View) checkClaim() error {
	switch {
	case v.Mode == Invalid:
		return hint.New("the annotation "+Annotation+" is neither manual nor auto", "correct it, or remove it")
	case v.Shared.User != "":
		return hint.New(v.Shared.User+" has several claims, whose copies would be from different moments", "give the pod one claim, with a subPath for each directory")
	}
	return nil
}

func (m Machine) check() error {
	switch {
	case !m.writes():
		return hint.New(m.Name+" "+m.fault(), "kelp doctor")
	case m.Unsuited != "":
		return hint.New("on "+m.Name+", "+m.Unsuited, setUpAdvice)
	}
	return nil
}

func (v View) checkServer(m Machine) error {
	if err := m.check(); err != nil {
		return err
	}
	if m.Room <= v.Bytes {
		return hint.New(m.Name+" has no room for it", "free some space there: kelp volume list --deleted shows the trash")
	}
	if v.misfit(m.Name).Forbidden {
		return v.checkFit(m.Name)
	}
	return nil
}

func (v View) checkFit(server string) error {
	found := v.misfit(server)
	if found.Fits() {
		return nil
	}
	remedy := "make room on that server, change what the pods require, or set " + Annotation + " to manual"
	if found.Forbidden {
		remedy = "check that the server is ready and not cordoned, and the pods' node selectors and tolerations"
	}
	return hint.New("its pods cannot run on "+server+": "+found.Cause, remedy)
}
