package nbd

import (
	"cmp"
	"context"
	"io"
	"sync"
)

// pendingWrite collects the results of a write's pieces.
type pendingWrite struct {
	mu   sync.Mutex
	left int // bytes
	err  error
}

// complete records a piece. If that was the last, it returns the result of the whole write.
func (w *pendingWrite) complete(bytes int, err error) (last bool, _ error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left -= bytes
	w.err = cmp.Or(w.err, err)
	return w.left == 0, w.err
}

// queueWrite reads the payload of a write, and hands each piece to a worker. It waits while too many are in memory.
func (t *transmission) queueWrite(r request) error {
	w := &pendingWrite{left: int(r.length)}
	for done := 0; done < int(r.length); done += pieceSize {
		t.payloads <- struct{}{}
		buf := pieces.Get().(*piece)
		p := buf[:min(pieceSize, int(r.length)-done)]
		if _, err := io.ReadFull(t.in, p); err != nil {
			return err
		}
		offset := r.offset + uint64(done)
		t.jobs <- func(ctx context.Context) {
			last, err := w.complete(len(p), t.export.Writer.Write(ctx, offset, p))
			pieces.Put(buf)
			<-t.payloads
			if last {
				t.finishChange(ctx, r, err)
			}
		}
	}
	return nil
}

// finishChange answers a command that changes the export, after the flush that the command asks for.
func (t *transmission) finishChange(ctx context.Context, r request, err error) {
	if err == nil && (r.command == cmdFlush || r.flags&cmdFlagFUA != 0) {
		err = t.export.Writer.Flush(ctx)
	}
	if err != nil {
		t.fail(ctx, r, err)
		return
	}
	t.out.succeed(r)
}
