package pvscsi

import (
	"math/bits"

	"ringo/devices/scsi"
	"ringo/memory"
)

const (
	pageShift = 12
	pageSize  = 1 << pageShift

	maxRingPages    = 32 // Linux: PVSCSI_SETUP_RINGS_MAX_NUM_PAGES
	maxMessagePages = 16 // Linux: PVSCSI_SETUP_MSG_RING_MAX_NUM_PAGES
)

// Sizes of the rings' entries.
const (
	requestSize    = 128
	completionSize = 32
	messageSize    = 128
)

// Each ring has three words in the page of the rings' state: two indexes, which count on beyond its end, and the
// logarithm of its size.
const (
	producerAt = 0
	consumerAt = 4
	sizeAt     = 8

	requestWords    = 0
	completionWords = 12
	messageWords    = 128
)

// ring is where a ring is. It does not change.
type ring struct {
	words     memory.GPA
	pages     []uint64 // their numbers; a power of two of them
	entrySize uint32
}

// newRing returns nil if the number of pages is not allowed. numbers has those of the pages, in 8 bytes each.
func newRing(words memory.GPA, pages uint32, numbers []byte, entrySize uint32) *ring {
	if bits.OnesCount32(pages) != 1 || int(pages) > len(numbers)/8 {
		return nil
	}
	r := &ring{words: words, entrySize: entrySize}
	for i := range pages {
		r.pages = append(r.pages, le.Uint64(numbers[8*i:]))
	}
	return r
}

func (r *ring) size() uint32 { return uint32(len(r.pages)) * pageSize / r.entrySize }

// entry returns the address of an entry, which lies in one page.
func (r *ring) entry(index uint32) memory.GPA {
	at := uint64(index) * uint64(r.entrySize)
	return memory.GPA(r.pages[at>>pageShift&uint64(len(r.pages)-1)]<<pageShift | at%pageSize)
}

// announce tells the driver that a ring is empty, and how large it is.
func (a *Adapter) announce(r *ring) error {
	var words [12]byte
	le.PutUint32(words[sizeAt:], uint32(bits.TrailingZeros32(r.size())))
	return a.memory.WriteAt(words[:], r.words)
}

func (a *Adapter) setUpRings(arguments []byte) (status uint32) {
	const listSize = 8 * maxRingPages
	a.dropRings()
	state, lists := memory.GPA(le.Uint64(arguments[8:])<<pageShift), arguments[16:]
	requests := newRing(state+requestWords, le.Uint32(arguments), lists[:listSize], requestSize)
	completions := newRing(state+completionWords, le.Uint32(arguments[4:]), lists[listSize:], completionSize)
	if requests == nil || completions == nil || !a.function.Master() || a.announce(requests) != nil || a.announce(completions) != nil {
		return statusFailed
	}
	a.completions.Store(completions)
	a.requests.Store(requests)
	return statusSucceeded
}

func (a *Adapter) setUpMessages(arguments []byte) (status uint32) {
	requests, size := a.requests.Load(), argumentBytes[cmdSetUpMessages]
	if requests == nil || a.messages.Load() != nil || !a.function.Master() {
		return statusFailed
	}
	messages := newRing(requests.words-requestWords+messageWords, le.Uint32(arguments), arguments[8:size], messageSize)
	if messages == nil || a.announce(messages) != nil {
		return statusFailed
	}
	a.messages.Store(messages)
	a.queue.Later()
	return uint32(size / 4)
}

// Types of messages.
const (
	messageAdded   = 0 // Linux: PVSCSI_MSG_DEV_ADDED
	messageRemoved = 1 // Linux: PVSCSI_MSG_DEV_REMOVED
)

// tell gives the driver the bus's events, as far as its ring has room. It is called in a turn. There is no message for a new
// size: the unit attention reports that.
func (a *Adapter) tell(r *ring) error {
	const targetAt, lunAt = 8, 13
	for a.bus.HasEvents() {
		consumer, err := a.turn.load(r.words + consumerAt)
		if err != nil || a.told.Load()-consumer >= r.size() {
			return err
		}
		e, ok := a.bus.TakeEvent()
		if !ok || e.Change == scsi.Resized {
			continue
		}
		message := [messageSize]byte{0: messageAdded, targetAt: e.Target, lunAt: e.LUN}
		if e.Change == scsi.Removed {
			message[0] = messageRemoved
		}
		if err := a.memory.WriteAt(message[:], r.entry(a.told.Load())); err != nil {
			return err
		}
		if err := a.turn.store(r.words+producerAt, a.told.Add(1)); err != nil {
			return err
		}
		a.raise(causeMessage)
	}
	return nil
}
