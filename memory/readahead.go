package memory

// readAhead adds to a fault's load the swapped pages behind it, if the chunk's faults are sequential.
// The window doubles with each. c is locked.
func (pg *pager) readAhead(c *chunk, l *load) {
	p, cells, i := c.paging, c.pages.Load(), pageIndex(l.gpa)
	if p.window = min(2*p.window, SwapReadPages); i != uint64(p.nextFault) || p.window == 0 {
		p.window = 1
	}
	for i++; len(l.ahead)+1 < int(p.window) && i < entryCount && cells[i].load().state() == Swapped; i++ {
		next, _ := pg.pageIn(c, pageAt(l.gpa&^largeMask, i))
		if next == nil {
			break // no frame
		}
		next.unasked, l.ahead = true, append(l.ahead, next)
	}
	p.nextFault = uint16(i)
}

// doneAhead completes a load, and the loads that it has read ahead. After an error each page is read again by itself,
// since the error may concern only one page, or one that was discarded.
func (l *load) doneAhead(p []byte, err error) {
	all := append([]*load{l}, l.ahead...)
	l.ahead = nil
	for i, x := range all {
		if err != nil {
			x.start()
		} else {
			x.done(p[i<<pageShift:][:Page4K], nil)
		}
	}
}
