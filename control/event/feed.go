package event

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
)

// Feed keeps the latest event about each object. A slow reader skips outdated events, so the
// feed does not grow.
type Feed struct {
	mu     sync.Mutex // guards what follows
	seq    uint64
	events map[string]*Event // by object
	more   chan struct{}     // closed by the next event
}

// Event is encoded once for all readers.
type Event struct {
	Name string

	seq      uint64
	data     []byte
	redacted *Event    // without secrets; nil if it has none
	at       time.Time // when data was encoded
	vm       *v1.VM    // the data of a VM whose uptime advances, else nil
}

func newEvent(name string, data any) *Event {
	e := &Event{Name: name, data: encode(data), at: time.Now()}
	if vm, ok := data.(v1.VM); ok && (vm.State == v1.StateRunning || vm.State == v1.StatePaused) {
		e.vm = &vm
	}
	return e
}

// Data is the JSON to send now. A VM's uptime is as of now, not as of its last change.
func (e *Event) Data() []byte {
	age := time.Since(e.at)
	if e.vm == nil || age < time.Second {
		return e.data
	}
	vm := *e.vm
	vm.Uptime += age.Seconds()
	return encode(vm)
}

// Size is about the length of Data.
func (e *Event) Size() int { return len(e.data) }

// Redacted returns the event for readers who may not see the secrets of guests.
func (e *Event) Redacted() *Event { return cmp.Or(e.redacted, e) }

func encode(data any) []byte {
	text, err := json.Marshal(data)
	if err != nil {
		panic(err) // data is a type of package v1, which always encodes
	}
	return text
}

// NewFeed makes an empty feed.
func NewFeed() *Feed { return &Feed{events: map[string]*Event{}, more: make(chan struct{})} }

// Publish replaces the event about the object key.
func (f *Feed) Publish(key, name string, data any) { f.publish(key, newEvent(name, data)) }

// PublishSecret publishes an event whose data contains secrets of guests. Subscribers who may not see them get
// redacted instead.
func (f *Feed) PublishSecret(key, name string, data, redacted any) {
	e := newEvent(name, data)
	e.redacted = newEvent(name, redacted)
	f.publish(key, e)
}

// Changed tells readers to fetch a list again: "volumes" or "pools".
func (f *Feed) Changed(list string) {
	f.Publish("changed "+list, v1.EventChanged, v1.Changed{What: list})
}

func (f *Feed) publish(key string, e *Event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seq++
	e.seq, f.events[key] = f.seq, e
	close(f.more)
	f.more = make(chan struct{})
}

// Drop removes the event about an object.
func (f *Feed) Drop(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.events, key)
}

// Since returns the events after seq in order, the seq to ask for next, and a channel that is
// closed by the next event.
func (f *Feed) Since(seq uint64) (events []*Event, next uint64, more <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range f.events {
		if e.seq > seq {
			events = append(events, e)
		}
	}
	slices.SortFunc(events, func(a, b *Event) int { return cmp.Compare(a.seq, b.seq) })
	return events, f.seq, f.more
}
