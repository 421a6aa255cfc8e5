package nvme

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/drivers/dma"
	"ringo/storage/block"
)

// admin is the queue for the controller itself. Its commands are few, so there is one
// at a time, and whoever sends it looks for the answer.
type admin struct {
	mu   sync.Mutex
	ring *ring
	last uint16 // ID of the last command
}

const (
	// adminPatience is how long an admin command may take, and shutdownTime how long a shutdown may take. Linux allows
	// the same.
	adminPatience = time.Minute
	shutdownTime  = time.Minute
	// abortTime is the limit for an Abort command. It is shorter, since a VM that is being paused waits for it.
	abortTime = 10 * time.Second
)

// restart makes the queue empty and says where it is.
func (a *admin) restart() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ring.Clear()
	return a.ring.block.Addr
}

// do carries out a command and gives the result that it has besides its status.
func (a *admin) do(cmd command) (uint32, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last++
	a.ring.put(&cmd, uint32(a.last))
	limit := adminPatience
	if cmd.op&0xff == adminAbort {
		limit = abortTime
	}
	end := time.Now().Add(limit)
	for i := 0; ; i++ {
		a.ring.Tell()
		id, st, result, ok := a.ring.take()
		switch {
		case ok && id == a.last:
			a.ring.Tell()
			return result, st.err()
		case !ok && i >= busyLooks && a.ring.c.Gone():
			return 0, fmt.Errorf("%w: %w", errSilent, block.ErrGone)
		case !ok && time.Now().After(end):
			return 0, fmt.Errorf("%w: admin command %#x took more than %v", errSilent, cmd.op&0xff, limit)
		}
		pause(i)
	}
}

// identify reads one of the controller's tables of 4 KiB, and uses it.
func (c *Controller) identify(what, namespace uint32, use func(table []byte)) error {
	b, err := c.mem.Alloc(pageBytes, 0)
	if err != nil {
		return err
	}
	_, err = c.admin.do(command{op: adminIdentify, namespace: namespace, prp: [2]uint64{b.Addr}, dword: [6]uint32{what}})
	if errors.Is(err, errSilent) {
		c.abandon(b)
		return err
	}
	defer c.mem.Free(b)
	if err != nil {
		return fmt.Errorf("identify %d of namespace %d: %w", what, namespace, err)
	}
	use(b.Bytes)
	return nil
}

// abandon keeps the memory of an unanswered command until the controller has stopped: it may still write there.
func (c *Controller) abandon(b dma.Block) { c.abandoned = append(c.abandoned, b) }
