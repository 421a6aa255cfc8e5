package scsiring

// Command is a request with its data. From Submit until Done is called it belongs to the queue.
type Command struct {
	Request // the queue sets Offset
	// The data are Length bytes of Pieces, after the first Skip.
	Pieces [][]byte
	Skip   uint64
	// Clear makes the data that a unit does not send zeros, even if the adapter reports no residual.
	Clear bool

	Reply Reply // set before Done is called
	// Done is called once, without a lock held, perhaps before Submit has returned. It must not block.
	Done func()

	next     *Command
	deadline uint32 // the value of the queue's tick at which the command times out
}

// hasData reports whether a command has succeeded, perhaps with RECOVERED ERROR. After a failure many
// adapters report no residual, and the buffer has the data of an earlier command.
func (r *Reply) hasData() bool {
	const good, checkCondition, recovered, fixed, descriptor = 0, 2, 1, 0x70, 0x72
	format, key := r.Sense[0]&0x7f, r.Sense[2]&0xf
	if format == descriptor {
		key = r.Sense[1] & 0xf
	}
	recovers := r.Status == checkCondition && r.SenseLength > 1 && (format == fixed || format == descriptor) && key == recovered
	return r.Outcome == Answered && (r.Status == good || recovers)
}

// copy moves len(buffer) bytes of data, in the command's direction.
func (c *Command) copy(buffer []byte) {
	skip := c.Skip
	for _, p := range c.Pieces {
		switch {
		case len(buffer) == 0:
			return
		case skip >= uint64(len(p)):
			skip -= uint64(len(p))
		case c.Op == OpDataOut:
			buffer, skip = buffer[copy(buffer, p[skip:]):], 0
		default:
			buffer, skip = buffer[copy(p[skip:], buffer):], 0
		}
	}
}

// list is a FIFO of commands.
type list struct{ first, last *Command }

func (l *list) push(c *Command) {
	c.next = nil
	if l.first == nil {
		l.first = c
	} else {
		l.last.next = c
	}
	l.last = c
}

func (l *list) pop() *Command {
	c := l.first
	if c != nil {
		l.first = c.next
	}
	return c
}

// finish completes all commands of the list.
func (l *list) finish() {
	for c := l.pop(); c != nil; c = l.pop() {
		c.Done()
	}
}
