package scsiring

// Server is the driver VM's end of a queue. One goroutine uses it, but any may call PathsChanged.
// Ringo sees completions and changed paths at the next doorbell.
type Server struct {
	memory    []byte
	shared    *header
	taken     uint32
	completed uint32
}

// NewServer makes a queue in zeroed memory, whose pages are given to Ringo afterwards.
func NewServer(memory []byte) *Server {
	s := &Server{memory: memory, shared: headerOf(memory)}
	s.shared.tagged.Store(1)
	return s
}

// Next returns the next slot that has a request. The result is the slot's index
// plus Slots times the request's tag, and fits in 31 bits.
func (s *Server) Next() (slot int, ok bool) {
	if s.taken == s.shared.submitted.Load() {
		return 0, false
	}
	s.taken++
	slot = int(s.shared.submissions[(s.taken-1)%Slots])
	return slot + Slots*int(s.shared.tags[slot%Slots]), true
}

// Slot returns a slot's request, its data buffer, and the place for its reply.
func (s *Server) Slot(slot int) (*Request, []byte, *Reply) {
	r := &s.shared.slots[slot%Slots]
	return &r.Request, s.memory[r.Offset:][:r.Length], &r.Reply
}

// Complete hands a slot back, with all fields of its reply set.
func (s *Server) Complete(slot int) {
	s.shared.completions[s.completed%Slots] = uint16(slot % Slots)
	s.shared.completionTags[s.completed%Slots] = uint16(slot / Slots)
	s.completed++
	s.shared.completed.Store(s.completed)
}

// Sleep asks for an interrupt at the next request. It reports false if one has come already.
func (s *Server) Sleep() bool {
	s.shared.sleeping.Store(1)
	return s.taken == s.shared.submitted.Load()
}

// Wake withdraws the request for an interrupt.
func (s *Server) Wake() { s.shared.sleeping.Store(0) }

// PathsChanged makes Ringo list the paths again.
func (s *Server) PathsChanged() { s.shared.paths.Add(1) }
