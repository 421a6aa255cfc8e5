package pooltest

// The function passed to LUN.OnLanding uses these methods to inspect or damage a write.

// Page returns the first page of a write.
func (c *Command) Page() []byte { return c.patches[0].data[:] }

// EachLanding calls f with the number of each page that is about to change.
func (c *Command) EachLanding(f func(page uint64, whole bool)) {
	for _, p := range c.landing {
		f(p.number, p.to-p.from == pageSize)
	}
}

// Lose makes the write succeed without any effect on the data. Its pages are readable afterwards.
func (c *Command) Lose() {
	for _, p := range c.landing {
		delete(c.medium.bad, p.number)
	}
	c.landing = nil
}

// Misdirect makes a write of one page land at another offset. replaced is called with the old content there.
func (c *Command) Misdirect(offset uint64, replaced func(old []byte)) {
	p := c.patches[0]
	p.number = offset / pageSize
	replaced(c.medium.get(p.number)[:])
	c.Lose()
	c.landing = []patch{p}
}

// Stored returns the page that its LUN has at an offset.
func (c *Command) Stored(offset uint64) []byte { return c.medium.get(offset / pageSize)[:] }
