package clocktest

import "time"

// Race is one way in which a guest's access can meet a timer's event on a clock that moves.
type Race struct {
	Step  time.Duration // for SetStep
	Early time.Duration // by how much the access begins before the event
}

// Races returns steps from the cost of a reading up to a preemption, and with each the moments at which the event
// falls before, between or after the first readings of an access.
func Races() (all []Race) {
	for _, step := range []time.Duration{14 * time.Nanosecond, 1700 * time.Nanosecond, 50 * time.Microsecond} {
		for early := -step; early <= 12*step; early += step / 2 {
			all = append(all, Race{step, early})
		}
	}
	return all
}

// Run advances a clock that stands still to just before an event, and calls access while the clock moves.
func (r Race) Run(c *Fake, event time.Duration, access func()) {
	c.Advance(event - r.Early - c.Now())
	c.SetStep(r.Step)
	access()
}
