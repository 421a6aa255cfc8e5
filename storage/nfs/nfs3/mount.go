package nfs3

import (
	"context"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
)

const (
	// PortMapperPort is the port of the service that knows the MOUNT service's port.
	PortMapperPort = 111

	portMapperProgram = 100000
	mountProgram      = 100005
	maxPath           = 1024
	maxExportList     = 1 << 20
)

func mountProcedure(number uint32) rpc.Procedure {
	return rpc.Procedure{Program: mountProgram, Version: 3, Number: number}
}

// MountPort asks a port mapper for the TCP port of the MOUNT service. If there is no such service, it returns
// rpc.ErrProgram.
func MountPort(ctx context.Context, c *rpc.Conn) (int, error) {
	const getPort, tcp = 3, 6
	var args xdr.Encoder
	args.Uint32(mountProgram, 3, tcp, 0)
	d, err := c.Do(ctx, rpc.Procedure{Program: portMapperProgram, Version: 2, Number: getPort}, args, nil)
	if err != nil {
		return 0, err
	}
	port := d.Count(1<<16 - 1)
	if d.Err() == nil && port == 0 {
		return 0, rpc.ErrProgram
	}
	return port, d.Err()
}

// PingMount fails unless the MOUNT service is at the other end.
func PingMount(ctx context.Context, c *rpc.Conn) error {
	_, err := c.Do(ctx, mountProcedure(0), nil, nil)
	return err
}

// Ping fails unless version 3 of NFS is at the other end.
func Ping(ctx context.Context, c *rpc.Conn) error {
	_, err := c.Do(ctx, procedure(0), nil, nil)
	return err
}

// Mount returns the handle of an exported directory.
func Mount(ctx context.Context, c *rpc.Conn, path string) (proto.Handle, error) {
	const mnt, authNone, authSys, maxFlavors = 1, 0, 1, 64
	var args xdr.Encoder
	args.String(path)
	d, err := results(c.Do(ctx, mountProcedure(mnt), args, nil))
	if err != nil {
		return "", err
	}
	h, flavors := handle(d), d.Count(maxFlavors)
	usable := flavors == 0
	for range flavors {
		flavor := d.Uint32()
		usable = usable || flavor == authNone || flavor == authSys
	}
	if d.Err() == nil && !usable {
		return "", proto.ErrWrongSecurity
	}
	return h, d.Err()
}

// Export is an exported directory with the clients that may mount it. An empty list means all clients.
type Export struct {
	Path    string
	Clients []string
}

// Exports asks the MOUNT service for its list.
func Exports(ctx context.Context, c *rpc.Conn) (all []Export, err error) {
	const export = 5
	d, err := c.Do(ctx, mountProcedure(export), nil, make([]byte, maxExportList))
	if err != nil {
		return nil, err
	}
	for d.Bool() {
		e := Export{Path: d.String(maxPath)}
		for d.Bool() {
			e.Clients = append(e.Clients, d.String(maxPath))
		}
		all = append(all, e)
	}
	return all, d.Err()
}
