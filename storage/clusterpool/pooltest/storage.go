package pooltest

import (
	"context"
	"fmt"
	"strings"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
)

// Storage has model LUNs by their names: SAN/NUMBER, or NODE:DISK. It is filled before nodes use it.
type Storage map[string]*LUN

// Open is for Config.Open.
func (s Storage) Open(_ context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
	lun := s[l.String()]
	if lun == nil {
		return nil, nil, fmt.Errorf("there is no LUN %s", l)
	}
	i, err := lun.connect(node, instance)
	switch {
	case err != nil:
		return nil, nil, err
	case lun.kind == Disk:
		return &route.Local{Disk: i}, i.Close, nil
	}
	return i, i.Close, nil
}

// PowerCut ends a node's connections. What it has sent to a SAN is still on its way; its own disks lose
// their caches.
func (s Storage) PowerCut(node string) {
	for name, l := range s {
		l.locked(func() {
			for _, i := range l.initiators {
				if i.node == node {
					i.close()
				}
			}
			if strings.HasPrefix(name, node+":") {
				l.losePower()
			}
		})
	}
}
