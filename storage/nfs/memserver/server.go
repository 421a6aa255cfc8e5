package memserver

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"ringo/storage/nfs/xdr"
	"ringo/testkit/memnet"
)

// Export is a directory that the server offers.
type Export struct {
	Path     string
	ReadOnly bool
	Squash   bool // the client may read, and change nothing
	Others   bool // the export admits only other clients
	Kerberos bool
}

// Options describe a server. The zero value is Linux with all versions.
type Options struct {
	Exports                   []Export
	No3, No41, No42           bool
	NoMount                   bool   // a firewall hides the MOUNT service and the port mapper
	NoLinks, NoReadDirPlus    bool   // NFS3ERR_NOTSUPP
	Capacity                  uint64 // bytes; 0: a TiB
	MaxFile                   uint64 // bytes; 0: any
	CopyOnWrite               bool   // when it is full, overwrites and links fail too
	Transfer                  int    // the largest READ or WRITE in bytes; 0: a MiB
	Short                     bool   // it transfers only half of what is asked for
	Fragment                  int    // the largest fragment of a reply in bytes; 0: no limit
	TargetSlots               int    // how many slots it wants used; 0: all
	Grace                     time.Duration
	RoundTrip                 time.Duration // what the network adds to each request
	WriteTime                 time.Duration // what each WRITE takes, stable or not
	StableTime                time.Duration // one round of the disk, which concurrent COMMITs and stable WRITEs share
	Root4                     string        // the root of version 4, like Linux's export with fsid=0; empty: "/"
	Name                      string        // the server's owner and scope; empty: "memserver"
	ReplacesBusy              bool          // it ends a client without waiting for its requests, as NFS-Ganesha does
	EndsAtClaim               bool          // it ends the sessions of a client at the EXCHANGE_ID that is to replace it
	KeepsReplaced             bool          // it serves the sessions of a client that was replaced
	Endless                   bool          // no directory's listing ends
	Delay                     int           // how many reads and writes get NFS4ERR_DELAY
	Hang                      bool          // it answers nothing
	Tamper                    func(reply []byte) []byte
	Withdrawn, VolatileHandle bool // Withdrawn makes all handles stale, VolatileHandle only handles from before a restart
	// Fail is asked before each operation of version 4. A status other than 0 is the operation's result.
	Fail func(operation uint32) (status uint32)
}

// Server is a fake NAS. It is safe for concurrent use.
type Server struct {
	network memnet.Network
	running sync.WaitGroup

	mu *sync.Mutex // shared with its twins
	o  Options
	tree
	state
	boot      uint32
	verifier  uint64    // of writes
	round     time.Time // when the disk's latest round begins
	off       bool
	graceEnd  time.Time
	conns     map[net.Conn]bool // true if a CREATE_SESSION on the connection was told to wait
	stallNext bool
	stalled   chan struct{}
	listeners []net.Listener
}

// New starts a server, which Close ends.
func New(o Options) *Server {
	s := &Server{mu: new(sync.Mutex), o: o, boot: 1, conns: map[net.Conn]bool{}}
	s.tree.init(s.o.Exports)
	s.Serve(s.network.Listen("nas:2049"))
	return s
}

// Twin starts a second server of the same file system, as in a scale-out NAS. It has its own clients.
// Both see the same files, but each counts space and gives out file IDs by itself, so only one should create files.
func (s *Server) Twin(name string) *Server {
	s.mu.Lock()
	defer s.mu.Unlock()
	twin := &Server{mu: s.mu, o: s.o, tree: s.tree, boot: 1, conns: map[net.Conn]bool{}}
	twin.o.Name = name
	twin.listen(twin.network.Listen("nas:2049"))
	return twin
}

// Set changes the options, except for the exports' paths.
func (s *Server) Set(change func(*Options)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.o)
}

// Dial connects to the server, whatever the address is.
func (s *Server) Dial(ctx context.Context, network, _ string) (net.Conn, error) {
	s.mu.Lock()
	off := s.off
	s.mu.Unlock()
	if off {
		return nil, syscall.ECONNREFUSED
	}
	return s.network.Dial(ctx, network, "nas:2049")
}

// Serve takes the connections of a listener until Close.
func (s *Server) Serve(l net.Listener) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listen(l)
}

func (s *Server) listen(l net.Listener) {
	s.listeners = append(s.listeners, l)
	s.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			s.running.Go(func() { s.serve(c) })
		}
	})
}

// Stop ends all connections and clients, and loses what was not stable.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.off, s.state = true, state{}
	s.boot++
	s.loseCache()
	for c := range s.conns {
		_ = c.Close()
	}
}

// Start restarts the server after Stop, and begins the grace period.
func (s *Server) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.off, s.graceEnd = false, time.Now().Add(s.o.Grace)
}

// Close ends the server.
func (s *Server) Close() {
	s.Stop()
	s.FinishWrite()
	for _, l := range s.listeners {
		_ = l.Close()
	}
	s.running.Wait()
}

// StallWrite keeps the next write running until FinishWrite.
func (s *Server) StallWrite() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stallNext, s.stalled = true, make(chan struct{})
}

// FinishWrite completes the write that StallWrite has held.
func (s *Server) FinishWrite() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stallNext = false
	if s.stalled != nil {
		close(s.stalled)
		s.stalled = nil
	}
}

// CutAbort closes the connections that are waiting to replace a client.
func (s *Server) CutAbort() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, waits := range s.conns {
		if waits {
			_ = c.Close()
		}
	}
}

// awaitWrite releases the lock while a write takes its time. It returns false if the server was stopped meanwhile.
func (s *Server) awaitWrite() bool {
	stall := s.stallNext
	stalled := s.stalled
	pause := s.o.WriteTime
	s.stallNext = false
	return s.unlocked(func() {
		if stall {
			<-stalled
		}
		time.Sleep(pause)
	})
}

// unlocked releases the lock during wait. It returns false if the server was stopped meanwhile.
func (s *Server) unlocked(wait func()) bool {
	boot := s.boot
	s.mu.Unlock()
	wait()
	s.mu.Lock()
	return s.boot == boot
}

func (s *Server) serve(c net.Conn) {
	s.mu.Lock()
	off := s.off
	s.conns[c] = false
	boot := s.boot
	s.mu.Unlock()
	turn := make(chan struct{}, 1)
	for !off {
		call, err := readRecord(c)
		if err != nil {
			break
		}
		s.running.Go(func() {
			oneWay := s.oneWay()
			time.Sleep(oneWay)
			if reply := s.answer(c, boot, call); reply != nil {
				time.Sleep(oneWay)
				turn <- struct{}{}
				_, _ = c.Write(reply)
				<-turn
			}
		})
	}
	_ = c.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

func (s *Server) oneWay() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.o.RoundTrip / 2
}

func readRecord(c net.Conn) (record []byte, err error) {
	for mark := uint32(0); mark>>31 == 0 && err == nil; {
		if err = binary.Read(c, binary.BigEndian, &mark); err == nil {
			fragment := make([]byte, min(mark&^(1<<31), 2<<20))
			_, err = io.ReadFull(c, fragment)
			record = append(record, fragment...)
		}
	}
	return record, err
}

// call is a request being executed. The server is locked meanwhile.
type call struct {
	*Server
	conn net.Conn
	in   xdr.Decoder
	out  xdr.Encoder
}

// answer returns the reply with its record marks.
func (s *Server) answer(conn net.Conn, boot uint32, record []byte) (marked []byte) {
	const reply, accepted, authSys = 1, 0, 1
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.o.Hang || s.boot != boot {
		return nil
	}
	c := &call{Server: s, conn: conn, in: xdr.NewDecoder(record)}
	xid := c.in.Uint32()
	c.in.Require(c.in.Uint32() == 0 && c.in.Uint32() == 2)
	program, version, procedure := c.in.Uint32(), c.in.Uint32(), c.in.Uint32()
	c.in.Require(c.in.Uint32() == authSys)
	c.in.Opaque(400)
	c.in.Uint32()
	c.in.Opaque(400)
	status := c.dispatch(program, version, procedure)
	var out xdr.Encoder
	out.Uint32(xid, reply, accepted, 0, 0, status)
	if status == 0 {
		out = append(out, c.out...)
	}
	if s.o.Tamper != nil {
		out = s.o.Tamper(out)
	}
	size := s.o.Fragment
	if size == 0 {
		size = max(len(out), 1)
	}
	left := len(out)
	for fragment := range slices.Chunk(out, size) {
		mark := uint32(len(fragment))
		left -= len(fragment)
		if left == 0 {
			mark |= 1 << 31
		}
		marked = append(binary.BigEndian.AppendUint32(marked, mark), fragment...)
	}
	return marked
}

// dispatch returns an accept_stat.
func (c *call) dispatch(program, version, procedure uint32) uint32 {
	const programUnavailable, programMismatch, garbageArguments = 1, 2, 4
	switch nfs := program == 100003; {
	case nfs && version == 4 && !c.o.No41 && procedure == 1:
		c.compound()
	case nfs && version == 4 && !c.o.No41 && procedure == 0:
	case nfs && version == 3 && !c.o.No3:
		c.version3(procedure)
	case nfs:
		return programMismatch
	case c.o.NoMount:
		return programUnavailable
	case program == 100005 && version == 3:
		c.mountService(procedure)
	case program == 100000 && version == 2 && procedure == 3:
		c.out.Uint32(20048)
	default:
		return programUnavailable
	}
	if c.in.Err() != nil {
		return garbageArguments
	}
	return 0
}
