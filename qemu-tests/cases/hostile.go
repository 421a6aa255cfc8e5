package cases

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	qt "ringo/qemu-tests"
)

const (
	hostileVM        = "hostile"
	neighbourVM      = "neighbour"
	neighbourAddress = "10.9.0.2"
	// heapGrowth is what the node's heap may gain beside the hostile guest. The metric counts
	// what has no account in steps of 16 MiB.
	heapGrowth = 32 << 20
)

var hostileMAC = ether.MAC{2, 0, 0, 9, 2, 1}

// nodeHostile has a guest abuse its virtio devices (testinit/hostile.go) for a minute, on the
// CPU, the network and the pool of a cluster member that runs a protected VM.
func nodeHostile(files map[string]qt.Source, disks []string) qt.Case {
	return qt.Case{
		Name: "node-hostile", About: "a guest abuses its devices while its neighbour serves HTTP and the node keeps its lease", SMP: 2, Memory: "1G",
		Timeout: 15 * time.Minute, Exit: qt.Killed, Soak: true, LAN: true, Files: files, Args: disks,
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2, roles: [management]}
  - {name: wire, uplinks: [eth1], addresses: 10.9.0.11/24, roles: [management, heartbeat, migration, guests]}
pools:
  - {name: main, device: nvme1n1}
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			if err := gather(ctx, nodes); err != nil {
				return err
			}
			if err := startNeighbour(ctx, nodes[0]); err != nil {
				return err
			}
			return endure(ctx, nodes[0])
		},
	}
}

// startNeighbour has the cluster run a web server, and defines the hostile VM.
func startNeighbour(ctx context.Context, n *qt.Managed) error {
	good := guestOn(neighbourVM, v1.DefinedDisk{}, "http ringo.net="+neighbourAddress+"/24,"+qt.LANServer)
	good.Disks, good.NICs[0].Network = []v1.DefinedDisk{}, "wire"
	bad := guestOn(hostileVM, v1.DefinedDisk{Volume: "main/hostile"}, "hostile mem=96M")
	bad.Memory, bad.NICs[0] = 256<<20, v1.DefinedNIC{Network: "wire", MAC: hostileMAC.String()}
	for _, post := range []struct {
		path, version string
		body          any
	}{
		{"/v1/volumes", "", v1.NewVolume{Name: "main/hostile", Size: 256 << 20}},
		{"/v1/vms", "", bad},
		{"/v1/vms", "", good},
		{"/v1/vms/" + neighbourVM + "/protect", client.Any, v1.Protect{}},
		{"/v1/vms/" + neighbourVM + "/start", client.Any, nil},
	} {
		if err := n.Do(ctx, http.MethodPost, post.path, post.version, post.body, nil); err != nil {
			return fmt.Errorf("%s: %w", post.path, err)
		}
	}
	if err := n.AwaitVM(ctx, neighbourVM); err != nil {
		return err
	}
	return n.AwaitOutput(ctx, neighbourVM, `RINGO-HTTP-READY`)
}

// endure runs the hostile VM while it watches the neighbour and the heap.
func endure(ctx context.Context, n *qt.Managed) error {
	metrics := n.Scraper()
	defer metrics.CloseIdleConnections()
	before, err := n.Heap(ctx, metrics)
	if err != nil {
		return err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	over, watched := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(watched)
		if err := watchNeighbour(ctx, n, over, metrics, before+heapGrowth); err != nil {
			fail(err)
		}
	}()
	if err := runHostile(ctx, n); err != nil {
		fail(err)
	}
	close(over)
	<-watched
	if err := context.Cause(ctx); err != nil {
		return err
	}
	return undisturbed(ctx, n)
}

// hostileMinute is the guest's line of counters once it has been at work for a minute.
const hostileMinute = `RINGO-HOSTILE seconds=(?:[6-9]\d|\d{3,}) rounds=(?:[3-9]|\d{2,})(?: \w+=\d+)+\r?\n`

// runHostile starts the hostile VM, checks that it has done its work, and stops it in the middle
// of more.
func runHostile(ctx context.Context, n *qt.Managed) error {
	const path = "/v1/vms/" + hostileVM
	if err := n.Do(ctx, http.MethodPost, path+"/start", client.Any, nil, nil); err != nil {
		return err
	}
	if err := n.AwaitOutput(ctx, hostileVM, `RINGO-GUEST-UP`); err != nil {
		return err
	}
	stop, err := sendFrames(hostileMAC, n.LAN)
	if err != nil {
		return err
	}
	defer stop()
	counters, err := n.FindOutput(ctx, hostileVM, hostileMinute)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(strings.Fields(counters), func(c string) bool { return strings.HasSuffix(c, "=0") }) {
		return fmt.Errorf("the hostile guest has left something out: %s", counters)
	}
	v, err := client.Get[v1.VMDetails](ctx, n.Client, path)
	if err != nil {
		return err
	}
	if disk, nic := v.Disks[0], v.NICs[0]; v.State != v1.StateRunning || min(disk.Reads, disk.Writes, nic.Sent, nic.Received) < 64 {
		return fmt.Errorf("the hostile VM is %s, and the node has counted %+v and %+v", v.State, disk, nic)
	}
	if err := n.Do(ctx, http.MethodPost, path+"/stop", client.Any, nil, nil); err != nil {
		return err
	}
	if v, err = client.Get[v1.VMDetails](ctx, n.Client, path); err == nil && (v.State != v1.StateStopped || v.Held != 0) {
		err = fmt.Errorf("after its stop the hostile VM is %s and holds %d bytes", v.State, v.Held)
	}
	return err
}

// sendFrames sends a thousand frames a second to an address until stop, some of them as broadcasts.
func sendFrames(to ether.MAC, l *qt.LAN) (stop func(), err error) {
	from := ether.MAC{2, 0, 0, 9, 2, 2}
	port, err := l.Add(vswitch.PortConfig{Name: "frames", MAC: from})
	if err != nil {
		return nil, err
	}
	frame := func(to ether.MAC) ether.Frame {
		p := slices.Concat(to[:], from[:], []byte{0x88, 0xB5}, make([]byte, 400))
		return ether.Frame{Pieces: [][]byte{p}, Len: len(p)}
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer port.Close()
		for ctx.Err() == nil {
			port.Send(append(slices.Repeat([]ether.Frame{frame(to)}, 19), frame(ether.Broadcast)))
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return stop, nil
}

// watchNeighbour asks the web server and reads the heap's size in turn, once more after over is
// closed. The server numbers its answers, so a restart shows.
func watchNeighbour(ctx context.Context, n *qt.Managed, over <-chan struct{}, metrics *http.Client, maxHeap float64) error {
	web := &http.Client{Timeout: 2 * time.Minute, Transport: &http.Transport{DialContext: n.LAN.Server.Dial}}
	for i, last := 1, false; !last; i++ {
		select {
		case <-over:
			last = true
		case <-time.After(200 * time.Millisecond):
		}
		answer, err := qt.GetText(ctx, web, "http://"+neighbourAddress)
		if err != nil || answer != strconv.Itoa(i) {
			return errors.Join(fmt.Errorf("the neighbour's answer to request %d is %q", i, answer), err)
		}
		heap, err := n.Heap(ctx, metrics)
		if err != nil {
			return err
		}
		if heap > maxHeap {
			return fmt.Errorf("the node's heap has %.0f bytes, more than %.0f", heap, maxHeap)
		}
	}
	return nil
}

// undisturbed checks that the neighbour was started once and never paused for its lease.
func undisturbed(ctx context.Context, n *qt.Managed) error {
	v, err := client.Get[v1.VM](ctx, n.Client, "/v1/vms/"+neighbourVM)
	if err != nil {
		return err
	}
	if !v.Protected || v.State != v1.StateRunning || v.Starts != 1 {
		return fmt.Errorf("the neighbour is %s after %d starts; protected: %t", v.State, v.Starts, v.Protected)
	}
	log, err := client.Get[[]v1.LogEntry](ctx, n.Client, "/v1/log")
	if err != nil {
		return err
	}
	if len(log) == 0 || log[0].Seq != 0 {
		return errors.New("the hostile guest has pushed entries out of the node's log")
	}
	for _, e := range log {
		if strings.Contains(e.Text, "run-until deadline") {
			return fmt.Errorf("the node has lost its lease: %s", e.Text)
		}
	}
	return nil
}
