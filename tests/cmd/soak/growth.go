package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

// minSamples gives each quarter of a run one round on each server.
const minSamples = 12

// growth returns the lowest sample in each quarter of a run but the first, in which caches fill. Work in
// progress and garbage only add to a value, so a leak shows in its minimum. It must rise twice: a single
// step can be a change of leader.
func growth(samples []float64, noise float64) (floors [3]float64, keepsGrowing bool) {
	n := len(samples)
	for i := range floors {
		floors[i] = slices.Min(samples[(i+1)*n/4 : (i+2)*n/4])
	}
	return floors, floors[1]-floors[0] > noise && floors[2]-floors[1] > noise
}

// judge returns a table of the results, and an error if a resource keeps growing or has too few samples.
func (h history) judge() (table string, err error) {
	tooShort := fmt.Errorf("no verdict: the run had fewer than %d rounds", minSamples)
	if len(h) == 0 {
		return "", tooShort
	}
	table = fmt.Sprintf("%-29s %9d %9d %9d\n", "lowest value in quarter", 2, 3, 4)
	for _, r := range resources {
		for _, host := range slices.Sorted(maps.Keys(h)) {
			if len(h[host][r.name]) < minSamples {
				return "", tooShort
			}
			floors, keepsGrowing := growth(h[host][r.name], r.noise)
			table += fmt.Sprintf("%-18s %-10s %9.1f %9.1f %9.1f\n", r.name, host, floors[0], floors[1], floors[2])
			if keepsGrowing {
				err = errors.Join(err, fmt.Errorf("%s keeps growing: from %.1f to %.1f %s", host, floors[0], floors[2], r.name))
			}
		}
	}
	return table, err
}
