package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/tests/internal/faults"
)

// preciseOutages repeats the events that wait longest for kelp's timers, without timer slack. It only prints.
func (b *bench) preciseOutages(ctx context.Context) error {
	isOther := func(e event) bool {
		_, losesPodNetwork := e.rows[rowOf(faults.NoPodNetwork)]
		_, losesPower := e.rows[powerCut]
		return !losesPodNetwork && !losesPower
	}
	events := func(c outageCluster) []event { return slices.DeleteFunc(c.events(), isOther) }
	figures, err := b.measureOutages(ctx, "disableTimerSlack: true\n", events)
	fmt.Println(figures.table())
	return err
}
