package nfs4

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
)

const (
	// maxMessage is the size of requests and replies that a session asks for: 1 MiB of data, and room for the headers.
	maxMessage = 1<<20 + overhead
	overhead   = 1 << 10
	maxOps     = 16
	// leastOps is the number of operations in the longest request that is needed: RENAME with its SEQUENCE and file
	// handles.
	leastOps = 5
)

// ErrVersion says that a server has neither version 4.1 nor 4.2.
var ErrVersion = errors.New("the server does not offer NFS 4.1")

// A Claim is a client ID that the server has not confirmed yet. Confirming it ends any earlier client with the same
// owner ID, and all its sessions, since the server assumes that this client has restarted (RFC 8881, section 18.35.4).
type Claim struct {
	client   uint64
	sequence uint32
	server   ServerID
}

// ServerID is a digest of a server's scope and of its owner's major ID. Two connections with the same ServerID have the
// same clients (RFC 8881, sections 2.10.4 and 2.10.5). It is stored, so all releases must derive it alike.
type ServerID [8]byte

// Open creates a client with an owner ID and its session, in the newest minor version that the server supports.
func Open(ctx context.Context, conn *rpc.Conn, owner string) (*Session, error) {
	for _, minor := range []uint32{2, 1} {
		s, err := OpenMinor(ctx, conn, owner, minor)
		if errors.Is(err, rpc.ErrProgram) {
			break
		}
		if !errors.Is(err, proto.ErrMinorVersion) {
			return s, err
		}
	}
	return nil, ErrVersion
}

// OpenMinor creates a client with an owner ID and its session, in the given minor version.
func OpenMinor(ctx context.Context, conn *rpc.Conn, owner string, minor uint32) (*Session, error) {
	s := &Session{Conn: conn, minor: minor}
	d, err := s.alone(ctx, func(c *Compound) { c.exchangeID(owner) })
	if err != nil {
		return nil, err
	}
	claim, err := decodeClaim(d)
	if err != nil {
		return nil, err
	}
	if d, err = s.alone(ctx, func(c *Compound) { c.createSession(claim, maxSlots) }); err != nil {
		return nil, err
	}
	s.channel = decodeChannel(d)
	if d.Err() != nil {
		return nil, d.Err()
	}
	if s.slots == 0 || s.maxOps < leastOps || s.maxMessage < 4096+overhead {
		return nil, fmt.Errorf("the server grants a session of only %d slots, %d operations and %d bytes", s.slots, s.maxOps, s.maxMessage)
	}
	s.client, s.server, s.target = claim.client, claim.server, s.slots
	return s, nil
}

// alone sends one operation without SEQUENCE, outside the session.
func (s *Session) alone(ctx context.Context, add func(*Compound)) (*xdr.Decoder, error) {
	c := new(Compound)
	c.reset(s.minor)
	add(c)
	d, err := s.Conn.Do(ctx, c.call.Procedure, c.call.Args, nil)
	if err != nil {
		return nil, err
	}
	status := proto.Status(d.Uint32())
	d.Opaque(proto.MaxName) // the tag
	d.Uint32()
	return d, status.Err()
}

func (c *Compound) exchangeID(owner string) {
	const useNonPNFS, noProtection, noImplementationID = 0x10000, 0, 0
	args := c.op(opExchangeID)
	args.Uint64(rand.Uint64()) // a new verifier, as after a restart of the client
	args.String(owner)
	args.Uint32(useNonPNFS, noProtection, noImplementationID)
}

func decodeClaim(d *xdr.Decoder) (Claim, error) {
	const confirmed, noProtection, maxOpaque = 1 << 31, 0, 1024
	expect(d, opExchangeID)
	claim := Claim{client: d.Uint64(), sequence: d.Uint32()}
	if d.Uint32()&confirmed != 0 {
		return claim, proto.ErrClientInUse // the server has ignored the new verifier
	}
	d.Require(d.Uint32() == noProtection)
	d.Uint64() // the owner's minor ID, which may differ between the addresses of one server
	owner := d.Opaque(maxOpaque)
	scope := d.Opaque(maxOpaque)
	digest := sha256.Sum256(fmt.Appendf(nil, "%x %x", owner, scope))
	claim.server = ServerID(digest[:])
	return claim, d.Err()
}

func (c *Compound) createSession(claim Claim, slots uint32) {
	const noFlags, noPadding, maxCached, noRDMA, callbackProgram, authNone = 0, 0, 1024, 0, 0x40000000, 0
	args := c.op(opCreateSession)
	args.Uint64(claim.client)
	args.Uint32(claim.sequence, noFlags)
	args.Uint32(noPadding, maxMessage, maxMessage, maxCached, maxOps, slots, noRDMA)
	args.Uint32(noPadding, 4096, 4096, 0, 2, 1, noRDMA) // the back channel, which gets no connection
	args.Uint32(callbackProgram, 1, authNone)
}

func decodeChannel(d *xdr.Decoder) (c channel) {
	expect(d, opCreateSession)
	copy(c.id[:], d.Fixed(len(c.id)))
	d.Fixed(12) // sequence, flags, padding
	c.maxMessage = int(min(d.Uint32(), d.Uint32(), maxMessage))
	d.Uint32() // the size of a cached reply
	c.maxOps, c.slots = int(min(d.Uint32(), maxOps)), int(min(d.Uint32(), maxSlots))
	d.Fixed(4 * d.Count(1))
	d.Fixed(24) // the back channel
	d.Fixed(4 * d.Count(1))
	return c
}

// Claim sends EXCHANGE_ID for another client's owner ID, which is the first step in replacing that client.
func (s *Session) Claim(ctx context.Context, owner string) (Claim, error) {
	c := s.begin("")
	c.exchangeID(owner)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return Claim{}, err
	}
	return decodeClaim(d)
}

// Confirm sends CREATE_SESSION for a Claim, which ends the client that the claim replaces. The request belongs to this
// session, so it fails if this client was replaced first. Linux answers proto.ErrDelay while a request of the old
// client is running.
//
// If p is not empty, the same request then reads p from the file at the offset.
func (s *Session) Confirm(ctx context.Context, claim Claim, file proto.Handle, p []byte, offset uint64) error {
	c := s.begin("")
	c.createSession(claim, 1)
	if len(p) > 0 {
		c.PutFH(file)
		c.Read(offset, len(p))
	}
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return err
	}
	replacement := &Session{Conn: s.Conn, minor: s.minor, client: claim.client, channel: decodeChannel(d)}
	if len(p) > 0 {
		expect(d, opPutFH, opRead)
		d.Bool()
		d.Require(copy(p, d.Opaque(len(p))) == len(p))
	}
	if d.Err() == nil {
		replacement.Destroy(ctx)
	}
	return d.Err()
}

// Destroy ends the session and its client. If the server refuses, both end when their lease expires.
func (s *Session) Destroy(ctx context.Context) {
	if _, err := s.alone(ctx, func(c *Compound) { c.op(opDestroySession).Fixed(s.id[:]) }); err == nil {
		_, _ = s.alone(ctx, func(c *Compound) { c.op(opDestroyClientID).Uint64(s.client) })
	}
}
