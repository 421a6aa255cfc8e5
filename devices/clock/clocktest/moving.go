package clocktest

import "time"

// A Race is one way in which a guest's access can coincide with a timer's event while the clock moves.
type Race struct {
	Step  time.Duration // for SetStep
	Early time.Duration // by how much the access begins before the event
}

// Races returns the races to test. The steps range from the cost of reading the clock to the length of a preemption.
// For each step, the event falls before, between and after the first readings of an access.
func Races() (all []Race) {
	for _, step := range []time.Duration{14 * time.Nanosecond, 1700 * time.Nanosecond, 50 * time.Microsecond} {
		for early := -step; early <= 12*step; early += step / 2 {
			all = append(all, Race{step, early})
		}
	}
	return all
}

// Run advances a stopped clock to just before an event, and then calls access while the clock moves.
func (r Race) Run(c *Fake, event time.Duration, access func()) {
	c.Advance(event - r.Early - c.Now())
	c.SetStep(r.Step)
	access()
}
