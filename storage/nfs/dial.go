package nfs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"syscall"
	"time"

	"ringo/internal/reservedport"
	"ringo/storage/nfs/nfs3"
	"ringo/storage/nfs/rpc"
	"ringo/storage/share"
)

const (
	dialTimeout = 10 * time.Second
	// askTimeout limits a request to the MOUNT service, which a firewall may block silently.
	askTimeout = 5 * time.Second
)

// Server describes how to connect to an NFS server.
type Server struct {
	share.Config
	Limits rpc.Limits
}

// Dial connects to the NFS service.
func (s Server) Dial(ctx context.Context) (*rpc.Conn, error) {
	c, err := s.dial(ctx, s.NFSServer())
	if errors.Is(err, share.ErrUnreachable) {
		err = fmt.Errorf("%w; is the NFS service of the NAS turned on?", err)
	}
	return c, err
}

func (s Server) dial(ctx context.Context, address string) (*rpc.Conn, error) {
	dial := s.Config.Dial
	if dial == nil {
		dial = dialSystem
	}
	limited, cancel := context.WithTimeout(reservedport.Request(ctx), dialTimeout)
	defer cancel()
	conn, err := dial(limited, "tcp", address)
	switch {
	case err == nil:
		return rpc.NewConn(conn, s.Limits), nil
	case ctx.Err() == context.Canceled:
		return nil, ctx.Err()
	}
	return nil, fmt.Errorf("%w: %v", share.ErrUnreachable, err)
}

// dialSystem dials through the operating system, from a reserved port if the process may use one.
func dialSystem(ctx context.Context, network, address string) (net.Conn, error) {
	for range 20 {
		d := net.Dialer{LocalAddr: &net.TCPAddr{Port: reservedport.First + rand.N(reservedport.Last-reservedport.First+1)}}
		c, err := d.DialContext(ctx, network, address)
		if err == nil || ctx.Err() != nil {
			return c, err
		}
		if !errors.Is(err, syscall.EADDRINUSE) && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			break
		}
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// dialMount connects to the MOUNT service. If the URL names a port, the service may listen there too. Otherwise the
// port mapper is asked.
func (s Server) dialMount(ctx context.Context) (*rpc.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if s.Port != "" {
		c, err := s.Dial(ctx)
		if err != nil || nfs3.PingMount(ctx, c) == nil {
			return c, err
		}
		c.Close()
	}
	mapper, err := s.dial(ctx, net.JoinHostPort(s.Host, strconv.Itoa(nfs3.PortMapperPort)))
	if err != nil {
		return nil, err
	}
	defer mapper.Close()
	port, err := nfs3.MountPort(ctx, mapper)
	if err != nil {
		return nil, err
	}
	return s.dial(ctx, net.JoinHostPort(s.Host, strconv.Itoa(port)))
}
