package vswitch

// learn notes that an address is behind a port whose policy is r, or says why it cannot be.
func (s *Switch) learn(k key, from *Port, r *policy, now int64) Drop {
	e := s.table.find(k)
	switch {
	case e != nil && e.port.Load() == from:
		if now-e.seen.Load() >= refresh {
			e.seen.Store(now)
		}
		return passed
	case e != nil && e.fixed:
		return TakenMAC
	case !s.table.full(from, now) && s.learnNew(k, from, now):
		return passed
	case r.guard.bound():
		return TooManyMACs // forwarded, its addresses would fill the switches outside
	}
	if e != nil { // it has left that port, so its frames are flooded
		e.seen.Store(now - s.table.age - 1)
	}
	return passed
}

// learnNew adds an address or moves it to another port. It is false if that may have no more.
func (s *Switch) learnNew(k key, from *Port, now int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.learnLocked(k, from, now)
}

func (s *Switch) learnLocked(k key, from *Port, now int64) bool {
	r := from.policy.Load()
	if !from.up.Load() || r.sw != s || !r.keeps(k) { // the port has changed since the frame was checked
		return true
	}
	if from.learned.Load() >= r.mayLearn && !s.table.full(from, now) {
		s.table.sweep(now)
	}
	if from.learned.Load() >= r.mayLearn {
		return false
	}
	e := s.table.find(k)
	switch {
	case e == nil:
		s.table.add(k, from, false, now)
	case !e.fixed:
		e.port.Swap(from).learned.Add(-1)
		from.learned.Add(1)
		e.seen.Store(now)
	}
	return true
}

// Learned lists the addresses that are behind the port now, without its MAC.
func (p *Port) Learned() (list []Address) {
	s := p.policy.Load().sw
	t, now := &s.table, int64(s.config.Now())
	for e := range t.all {
		if e.port.Load() == p && !e.fixed && !t.expired(e, now) {
			list = append(list, e.key.address())
		}
	}
	return list
}

// Expect gives a port that is down the addresses that its VM had on another switch. When it comes
// up it learns and announces them, as far as its configuration allows.
func (p *Port) Expect(list []Address) {
	defer p.lock().mu.Unlock()
	p.expected = nil
	for _, a := range list[:min(len(list), int(p.policy.Load().mayLearn))] {
		p.expected = append(p.expected, keyOf(a.VLAN, a.MAC))
	}
}

// learnExpected ends Expect. The lock is held.
func (s *Switch) learnExpected(p *Port) {
	for _, k := range p.expected {
		s.learnLocked(k, p, int64(s.config.Now()))
	}
	p.expected = nil
}
