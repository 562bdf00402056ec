package restore

import (
	"errors"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

// confirmReplicas asks the user before a rollback replaces the existing data of replicas.
func (m *setup) confirmReplicas(h history) error {
	if !m.opts.RollBackVolumes || m.opts.Drill || m.opts.ReplaceReplicas {
		return nil
	}
	err := m.dataPlanOf(h).checkReplicas()
	if conflict, found := errors.AsType[replicas.Error](err); found && m.opts.ConfirmReplicas != nil {
		return m.opts.ConfirmReplicas(conflict)
	}
	return err
}

// checkReplicas returns a replicas.Error if a rollback replaces the data of a replica. A missing volume has none to lose.
func (p dataPlan) checkReplicas() error {
	var replaced []string
	for _, pv := range p.saved.volumes {
		if claim := pv.Spec.ClaimRef; claim != nil && !p.missing(pv) && p.canRollBack(pv) {
			replaced = append(replaced, claim.Namespace+"/"+claim.Name)
		}
	}
	return replicas.Check(objects.AllTyped(p.saved.objects), replaced)
}
