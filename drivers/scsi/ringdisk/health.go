package ringdisk

import (
	"ringo/drivers/scsi"
	"ringo/internal/scsiring"
	"ringo/storage/block"
)

// logSense is the Completer of a request that reads a log page. It is a task like any other, so that the
// unit attentions and deferred errors that it meets are not lost.
type logSense struct {
	page uint8
	done chan struct{}
}

func (l *logSense) Complete(*block.Request, bool) { close(l.done) }

// Health implements block.HealthReader.
func (d *Disk) Health() (block.Health, error) {
	return scsi.ReadHealth(func(page uint8) ([]byte, error) {
		data, l := make([]byte, scsi.LogBytes), &logSense{page, make(chan struct{})}
		r := &block.Request{Op: block.Read, Length: scsi.LogBytes, Pieces: [][]byte{data}, Done: l}
		d.mu.Lock()
		if err := d.unavailable(); err != nil {
			d.mu.Unlock()
			return nil, err
		}
		d.waiting = append(d.waiting, entry{request: r})
		d.dispatch()
		<-l.done
		return data, r.Err
	})
}

func (t *task) readsLog() bool {
	_, ok := t.request.Done.(*logSense)
	return ok
}

// prepareLogSense builds the LOG SENSE command for a task that reads a log page.
func (t *task) prepareLogSense() {
	c, cdb := &t.command, scsi.LogSense(t.request.Done.(*logSense).page)
	c.Op, c.Pieces, c.Length = scsiring.OpDataIn, t.request.Pieces, scsi.LogBytes
	c.CDB, c.CDBLength = cdb, uint8(cdb.Len())
	t.covers = scsi.LogBytes
}
