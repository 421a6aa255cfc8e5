package server

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/node/log"
)

// feed is what those who watch get told: the present, and then each change. It keeps
// the newest word about each thing only, so a slow reader misses what is not true any
// more, and nothing grows.
type feed struct {
	mu    sync.Mutex
	seq   uint64
	items map[string]*item // by what they are about
	more  chan struct{}    // closed by the next change
}

// item is an event, encoded once for all who watch.
type item struct {
	seq    uint64
	event  string
	data   []byte
	public *item     // the same for the role view, if that differs
	at     time.Time // when data was encoded
	vm     *v1.VM    // the data of a VM whose uptime advances, else nil
}

func newItem(event string, data any) *item {
	i := &item{event: event, data: encode(data), at: time.Now()}
	if vm, ok := data.(v1.VM); ok && (vm.State == v1.StateRunning || vm.State == v1.StatePaused) {
		i.vm = &vm
	}
	return i
}

// current is the data to send now. A client that connects later gets a VM's uptime as of
// now, not as of the VM's last change.
func (i *item) current() []byte {
	age := time.Since(i.at)
	if i.vm == nil || age < time.Second {
		return i.data
	}
	vm := *i.vm
	vm.Uptime += age.Seconds()
	return encode(vm)
}

func encode(data any) []byte {
	text, err := json.Marshal(data)
	if err != nil {
		panic(err) // the types are those of v1
	}
	return text
}

func (f *feed) init() {
	f.items, f.more = map[string]*item{}, make(chan struct{})
}

// put tells something about a thing.
func (f *feed) put(about, event string, data any) {
	i := newItem(event, data)
	if vm, ok := data.(v1.VM); ok && (vm.Definition.CloudInit != nil || vm.Next != nil) {
		i.public = newItem(event, redacted(vm))
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seq++
	i.seq, f.items[about] = f.seq, i
	close(f.more)
	f.more = make(chan struct{})
}

// drop forgets a thing of which nobody needs to know any more.
func (f *feed) drop(about string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.items, about)
}

// since gives what was told after a number, in its order, with the number to ask for
// next, and a channel that is closed when there is more.
func (f *feed) since(seq uint64) (news []*item, next uint64, more <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, i := range f.items {
		if i.seq > seq {
			news = append(news, i)
		}
	}
	slices.SortFunc(news, func(a, b *item) int { return cmp.Compare(a.seq, b.seq) })
	return news, f.seq, f.more
}

// watch feeds what happens to the VMs.
func (s *Server) watch(ctx context.Context) {
	w := s.cfg.Node.VMs.Watch()
	defer w.Close()
	told := map[string]string{} // versions by name
	for {
		s.look(told)
		select {
		case <-w.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *Server) look(told map[string]string) {
	defer s.cfg.Node.Log.Recover("the watch over the VMs")
	there := map[string]bool{}
	for _, v := range s.vms() {
		there[v.Name] = true
		if now := v.Version + v.Waiting; told[v.Name] != now {
			told[v.Name] = now
			s.feed.put("vm "+v.Name, v1.EventVM, v)
		}
	}
	for name := range told {
		if !there[name] {
			delete(told, name)
			s.feed.put("vm "+name, v1.EventGone, v1.Gone{VM: name})
		}
	}
}

// guard runs a goroutine's work. A panic in it ends that work alone.
func (s *Server) guard(what string, f func()) {
	defer s.cfg.Node.Log.Recover("management API: " + log.Printable(what))
	f()
}
