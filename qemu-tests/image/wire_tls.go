package main

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"

	"ringo/network/ether"
	"ringo/network/stack"
)

// wireMTU is that of a migration network with jumbo frames.
const wireMTU = 9000

// connectByTLS runs a node's TCP and TLS over a cable, as the nodes of a cluster do. A copy at each end stands for the
// NIC's driver.
func connectByTLS(ctx context.Context, near, far *end) (client, server net.Conn, err error) {
	const port, serverAddress = 7443, "10.1.0.2:7443"
	from, err := newWireStack(near, 1)
	if err != nil {
		return nil, nil, err
	}
	to, err := newWireStack(far, 2)
	if err != nil {
		return nil, nil, err
	}
	certificate, err := newCertificate()
	if err != nil {
		return nil, nil, err
	}
	l, err := to.Listen(port)
	if err != nil {
		return nil, nil, err
	}
	defer l.Close()
	if client, err = from.Dial(ctx, "tcp", serverAddress); err != nil {
		return nil, nil, err
	}
	if server, err = l.Accept(); err != nil {
		return nil, nil, err
	}
	client = tls.Client(client, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	return client, tls.Server(server, &tls.Config{Certificates: []tls.Certificate{certificate}}), nil
}

func newCertificate() (tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, private)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private}, err
}

func newWireStack(e *end, host byte) (*stack.Stack, error) {
	address := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 1, 0, host}), 24)
	return stack.New(stack.Config{Link: &wireNIC{end: e}, MAC: ether.MAC{2, 1, 5: host}, Addresses: []netip.Prefix{address}})
}

// wireNIC is an ether.Link on a cable, with checksum offload. On the cable, each frame follows its length in two bytes.
type wireNIC struct {
	*end
	sending sync.Mutex
	batch   []byte
}

func (n *wireNIC) Features() ether.Features { return ether.Features{Checksum: true, MTU: wireMTU} }
func (n *wireNIC) Up() bool                 { return true }
func (n *wireNIC) OnChange(func())          {}

func (n *wireNIC) Send(frames []ether.Frame) (taken int) {
	n.sending.Lock()
	defer n.sending.Unlock()
	n.batch = n.batch[:0]
	room := n.out.room()
	for _, f := range frames {
		if len(n.batch)+2+f.Len > room {
			break
		}
		n.batch = binary.LittleEndian.AppendUint16(n.batch, uint16(f.Len))
		for _, piece := range f.Pieces {
			n.batch = append(n.batch, piece...)
		}
		taken++
	}
	_, _ = n.Write(n.batch) // a closed cable loses them
	return taken
}

// Connect is called once.
func (n *wireNIC) Connect(to ether.Port) {
	go func() {
		in := bufio.NewReaderSize(n.end, wirePiece)
		frames := []ether.Frame{{Pieces: make([][]byte, 1), Valid: true}}
		for {
			data, err := nextFrame(in)
			if err != nil {
				return
			}
			frames[0].Pieces[0], frames[0].Len = data, len(data)
			to.Send(frames)
		}
	}()
}

// nextFrame returns bytes that are valid until the next read.
func nextFrame(in *bufio.Reader) ([]byte, error) {
	var length [2]byte
	if _, err := io.ReadFull(in, length[:]); err != nil {
		return nil, err
	}
	data, err := in.Peek(int(binary.LittleEndian.Uint16(length[:])))
	_, discarded := in.Discard(len(data))
	return data, errors.Join(err, discarded)
}
