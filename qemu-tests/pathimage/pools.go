package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"strconv"

	"ringo/node/admission"
	"ringo/qemu-tests/pathspeed"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/route"
	"ringo/storage/iscsi"
)

const (
	clusterID = 1
	// farLUN is the one to which the first node has no path.
	farLUN = "b/2"
	// poolPasses keep the growth of a TCP buffer out of the figures. It happens once, at any time.
	poolPasses = 3
)

var nodeNumbers = map[string]int{pathspeed.Node(1): 1, pathspeed.Node(2): 2}

// layout has the LUNs of a pool, by the node that adds them. Each holds a copy.
type layout struct{ first, second []clusterpool.NewLUN }

var ownDisk = []clusterpool.NewLUN{{Name: "nvme0n1", Local: true}}

// layouts maps each of pathspeed.Volumes to the layout of its pool.
var layouts = map[string]layout{
	pathspeed.Direct:     {first: []clusterpool.NewLUN{{Name: "a/1"}}},
	pathspeed.Redirected: {second: []clusterpool.NewLUN{{Name: farLUN}}},
	pathspeed.OnArrays:   {first: []clusterpool.NewLUN{{Name: "c/3"}, {Name: "d/4"}}},
	pathspeed.OnNodes:    {ownDisk, ownDisk},
}

// measurePools runs one of two nodes with cluster pools. The first one measures the volumes that
// its options name, with the ticks of both.
func (m *machine) measurePools() error {
	peer, err := m.meet(logPort)
	if err != nil {
		return err
	}
	meter, err := m.meet(meterPort)
	if err != nil {
		return err
	}
	pools, err := m.startPools(newPairLog(m.bundle.Node.Name, m.isFirst(), peer))
	if err != nil {
		return err
	}
	var chosen []string
	for _, name := range pathspeed.Volumes {
		if m.options[name] == "" {
			continue
		}
		if err := m.makePool(pools, name); err != nil {
			return fmt.Errorf("pool %s: %w", name, err)
		}
		chosen = append(chosen, name)
	}
	if !m.isFirst() {
		return serveMeter(meter)
	}
	if err := pathspeed.MeasureCipher(busyTicks); err != nil {
		return err
	}
	for _, name := range chosen {
		if err := m.measureVolume(pools, name, bothMeters(meter)); err != nil {
			return fmt.Errorf("pool %s: %w", name, err)
		}
	}
	return nil
}

func (m *machine) startPools(log catalog.Log) (*clusterpool.Manager, error) {
	var pools *clusterpool.Manager
	links, listener, err := m.startLinks(func(peer string, conn net.Conn) {
		_ = pools.Serve(peer, conn) // every connection ends with an error
	})
	if err != nil {
		return nil, err
	}
	pools = clusterpool.NewManager(clusterpool.Env{
		Node: m.bundle.Node.Name, Cluster: clusterID, Log: log, Open: m.openLUN, Dial: links.OpenStream,
		CheckEmpty: func(block.Disk) error { return nil }, ResyncRate: func() uint64 { return 1 << 30 },
		Account: m.memory.Account(admission.Pools), Infof: logf, Warnf: logf,
	})
	go func() { logf("the links end: %v", links.Serve(listener)) }()
	return pools, nil
}

// openLUN implements clusterpool.Env.Open.
func (m *machine) openLUN(ctx context.Context, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
	if l.Node != "" {
		return &route.Local{Disk: m.disks[0].Disk}, func() error { return nil }, nil
	}
	if l.Name == farLUN && m.isFirst() {
		return nil, nil, iscsi.ErrNoPath
	}
	number, err := strconv.Atoi(path.Base(l.Name))
	if err != nil {
		return nil, nil, err
	}
	c := m.iscsiConfig()
	c.LUN, c.Instance = uint16(number), instance
	r, err := iscsi.OpenRegistry(ctx, c)
	if err != nil {
		return nil, nil, err
	}
	return r, r.Close, nil
}

// makePool adds this node's LUNs to a pool, and waits for the other node to add
// its LUNs.
func (m *machine) makePool(pools *clusterpool.Manager, name string) (err error) {
	ctx, l := context.Background(), layouts[name]
	copies, own := len(l.first)+len(l.second), l.second
	if m.isFirst() {
		own, err = l.first, pools.CreatePool(ctx, name, copies)
	} else {
		err = until("the pool is there", func() bool { return pools.State().Pools[name] != nil })
	}
	for _, lun := range own {
		if err == nil {
			err = pools.AddLUN(ctx, name, lun)
		}
	}
	if err != nil {
		return err
	}
	return until("its LUNs have routes", func() bool {
		ready := 0
		for id, lun := range pools.State().LUNs {
			if lun.Pool == name && pools.Route(id).Ready {
				ready++
			}
		}
		return ready == copies
	})
}

func until(what string, done func() bool) error {
	_, err := pathspeed.Await(func() (struct{}, error) {
		if !done() {
			return struct{}{}, errors.New("never: " + what)
		}
		return struct{}{}, nil
	})
	return err
}

// measureVolume measures a volume of a pool, and checks that its requests took the intended way.
func (m *machine) measureVolume(pools *clusterpool.Manager, name string, meter pathspeed.Meter) error {
	const volume = "disk"
	if err := pools.Pool(name).Create(volume, pathspeed.Region); err != nil {
		return err
	}
	d, err := pools.Pool(name).OpenForVM(volume, catalog.Holder{Kind: catalog.LocalVM, Name: name}, clusterpool.Definition{})
	if err != nil {
		return err
	}
	b := diskBench(d)
	b.Meter, b.Prefix, b.Passes = meter, name+"-", poolPasses
	m.options["loads"] = m.options[name]
	if err := b.Run(m.options); err != nil {
		return err
	}
	remote := 0
	for id, lun := range pools.State().LUNs {
		if lun.Pool == name && pools.Route(id).Redirected >= pathspeed.Region {
			remote++
		}
	}
	if want := len(layouts[name].second); remote != want {
		return fmt.Errorf("%d copies went through the other node, and not %d", remote, want)
	}
	return d.Close()
}
