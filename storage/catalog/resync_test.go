package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyALiveMigrationPassesProgressOn(t *testing.T) {
	report := func(w world) { w.must("a", w.update(Update{Resync: &Resync{Leg: 2, Copied: 4096}})) }
	move := func(drained bool) func(world) {
		return func(w world) { w.MoveVMs(map[string]string{"web": "a"}, drained) }
	}
	drop := func(w world) { w.must("a", Change{Drop: []LegRef{*w.leg(2)}}) }
	migrate := move(true)
	for name, c := range map[string]struct {
		steps steps
		want  uint64
	}{
		"migration":                    {steps{report, migrate}, 4096},
		"no resync":                    {steps{migrate}, 0},
		"same epoch":                   {steps{report}, 0},
		"failover":                     {steps{report, move(false)}, 0},
		"release":                      {steps{report, updated(Update{Release: Drained}), held(HAVM), migrate}, 0},
		"an owner in between":          {steps{report, migrate, migrate}, 0},
		"restart of the destination":   {steps{report, migrate, func(w world) { w.Reset("a") }}, 0},
		"dropped before":               {steps{report, drop, migrate}, 0},
		"dropped afterwards":           {steps{report, migrate, drop}, 0},
		"report arrives after a drop":  {steps{drop, report, migrate}, 0},
		"report of an earlier version": {steps{report, updated(Update{Resync: &Resync{Leg: 2, Total: 2, Left: 1}}), migrate}, 0},
	} {
		w := newWorld(t).after(steps{held(HAVM), second(Stale)}).after(c.steps)
		require.Equal(t, c.want, w.v().Leg(2).Inherited(), name)
	}
}
