package nodetest

import (
	"context"
	"io"
	"net"

	"ringo/node"
	"ringo/node/migration"
)

// Source is the ringo.yaml of a node from which the VM web migrates.
const Source = `
node: {name: first, state: sdb}
pools: [{name: main, device: sda}]
networks: [{name: lan}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {ram: 64K}], nics: [{network: lan}], cloud-init: {dns: 9.9.9.9}}
`

// Destination is the ringo.yaml of a node that can receive it.
const Destination = `
node: {name: second, state: sdb}
pools: [{name: main, device: sda}]
networks: [{name: lan}]
vms:
  - {name: own, memory: 8M, kernel: talk}
`

// Dialer opens connections to a node. broken says which of them break, and after how many
// bytes; it may be nil.
func Dialer(to *node.Node, broken func(n int) int) migration.Dialer {
	n := 0
	return func(context.Context) (io.ReadWriteCloser, error) {
		a, b := net.Pipe()
		go func() {
			_ = to.Migrations.Receive(b)
			_ = b.Close()
		}()
		n++
		if broken != nil {
			if after := broken(n); after >= 0 {
				return &breaking{a, after}, nil
			}
		}
		return a, nil
	}
}

// breaking is a connection that breaks after the source has sent so many bytes.
type breaking struct {
	net.Conn
	left int
}

func (b *breaking) Write(p []byte) (int, error) {
	b.left -= len(p)
	if b.left < 0 {
		_ = b.Close()
	}
	return b.Conn.Write(p)
}
