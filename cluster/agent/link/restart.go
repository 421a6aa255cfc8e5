package link

import "errors"

// errRestarted ends a connection to a member that has begun anew.
var errRestarted = errors.New("the other side has started again")

// path is how a member has connected: from a host, to an address of this node.
type path struct{ from, host, to string }

// arrival is a connection that has not ended.
type arrival struct{ _ byte }

// arrive notes the last connection on a path, until the function that it gives is called. Members
// have one at a time. If another one comes before it has ended, the member has lost its power or
// its network, and does not know the connections to it either. TCP would find that out only after
// a minute or more, in which the member hears nothing.
//
// The same is assumed when the last connection from a member times out, since its next one
// would then find none to replace.
func (l *Links) arrive(p path) (end func(timedOut bool)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.heard[p] != nil {
		l.reopen(p.from)
	}
	last := new(arrival)
	l.heard[p] = last
	return func(timedOut bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.heard[p] == last {
			delete(l.heard, p)
		}
		for other := range l.heard {
			timedOut = timedOut && other.from != p.from
		}
		if timedOut {
			l.reopen(p.from)
		}
	}
}

// reopen ends the connections to a member. The caller holds mu.
func (l *Links) reopen(member string) {
	if l.anew[member] != nil {
		close(l.anew[member])
		delete(l.anew, member)
	}
}

// broken is closed when the connections to a member that are open now lead nowhere.
func (l *Links) broken(member string) <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.anew[member] == nil {
		l.anew[member] = make(chan struct{})
	}
	return l.anew[member]
}
