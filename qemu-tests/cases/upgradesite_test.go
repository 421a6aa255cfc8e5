package cases

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/network/ether"
	"ringo/network/stack"
	qt "ringo/qemu-tests"
)

// releasedSite is what a pair of nodes has from release 0.4 on, beside the HA VMs on its arrays: each other kind of
// pool with a VM that is not HA, and a web server behind NAT and a firewall.
type releasedSite struct {
	u       *upgrade
	folder  string // for the recovery key
	writers []*localWriter
	// stranger is a host that the firewall does not admit.
	stranger *stack.Stack
	// answers is the number of the web server's last answer.
	answers int
}

const (
	shopVM      = "shop"
	shopVolume  = "vault/" + shopVM
	shopAddress = "192.168.50.10"
	shopPort    = "8080" // of the nodes
)

func shopDisk() []byte { return seeded(9, 2<<20) }

// equipSite gives each node the disks nvme3n1 to nvme5n1, and the RAM from which it can restart live.
func equipSite(s *qt.Case) {
	s.Memory = "3200M"
	for _, id := range []string{"mirror1", "mirror2", "vault"} {
		s.Args = append(slices.Clip(s.Args),
			"-drive", "if=none,driver=null-co,size=1G,read-zeroes=on,snapshot=on,id="+id,
			"-device", "nvme,drive="+id+",serial="+id)
	}
}

// create uses the release's ringoctl where its users would.
func (s *releasedSite) create() (err error) {
	one, two := s.u.nodes[0], s.u.nodes[1]
	err = s.runReleased(
		"pool create mirror nvme3n1 nvme4n1",
		"pool create vault node1:nvme5n1 node2:nvme5n1 --encrypt --unlock boot-disk --recovery-key-file "+filepath.Join(s.folder, "key"),
		"net create lab --nat 192.168.50.0/24 --nat-via wire --forward tcp/"+shopPort+"="+shopVM+":80",
	)
	if err != nil {
		return err
	}
	s.stranger, err = one.LAN.AddHost("stranger", ether.MAC{2, 0, 0, 9, 0, 2}, 0, netip.MustParsePrefix("10.9.0.2/24"))
	if err != nil {
		return err
	}
	// The first two are namesakes, which only releases before 0.5 create.
	s.writers = []*localWriter{
		{ctx: s.u.ctx, node: one, vm: "app", volume: "mirror/app"},
		{ctx: s.u.ctx, node: two, vm: "app", volume: "main/app"},
		{ctx: s.u.ctx, node: two, vm: "books", volume: "vault/books"},
	}
	return inOrder(
		s.eachWriter((*localWriter).create),
		s.startShop,
		s.shutOutStranger,
		s.use,
		s.eachWriter((*localWriter).takeSnapshot),
	)
}

func (s *releasedSite) runReleased(commands ...string) error {
	for _, command := range commands {
		if _, err := s.u.from.ringoctl().at(s.u.ctx, s.u.nodes[0], strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

// shutOutStranger first lets the stranger in, so that its later failures are the firewall's work.
func (s *releasedSite) shutOutStranger() error {
	at, err := awaitRunning(s.u.ctx, s.u.nodes, shopVM, "")
	if err != nil {
		return err
	}
	if err := retry(s.u.ctx, func() error { return errorOf(s.askShop(s.stranger, at)) }); err != nil {
		return fmt.Errorf("the stranger, without a firewall: %w", err)
	}
	return s.runReleased("firewall create web --tag web", "firewall allow web --in tcp/80 --from "+qt.LANServer)
}

// askShop sends a host's request through a node's forward.
func (s *releasedSite) askShop(from *stack.Stack, at *qt.Managed) (string, error) {
	web := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: from.Dial}}
	return qt.GetText(s.u.ctx, web, "http://"+wireAddress(slices.Index(s.u.nodes, at))+":"+shopPort)
}

func (s *releasedSite) eachWriter(do func(*localWriter) error) func() error {
	return func() error {
		for _, w := range s.writers {
			if err := do(w); err != nil {
				return fmt.Errorf("%s on %s: %w", w.vm, w.node.Name, err)
			}
		}
		return nil
	}
}

func (s *releasedSite) startShop() error {
	ctx, n, data := s.u.ctx, s.u.nodes[0], shopDisk()
	vm := guestOn(shopVM, v1.DefinedDisk{Volume: shopVolume}, "http ringo.net="+shopAddress+"/24,"+qt.LANServer)
	vm.NICs = []v1.DefinedNIC{{Network: "lab", Addresses: []string{shopAddress}}}
	vm.Tags = []string{"web"}
	return inOrder(
		func() error { return n.Upload(ctx, shopVolume, bytes.NewReader(data), int64(len(data)), nil) },
		func() error { return errorOf(n.VMs().Create(ctx, vm)) },
		func() error { return n.VMs().Protect(ctx, shopVM, client.Any, v1.Protect{}) },
		func() error { return n.Power(ctx, shopVM, v1.ActionStart) },
	)
}

// use has the local VMs run side by side, and visits the web server.
func (s *releasedSite) use() error {
	return inOrder(
		s.eachWriter((*localWriter).start),
		s.eachWriter((*localWriter).awaitWrites),
		s.eachWriter((*localWriter).stop),
		s.visit,
	)
}

// visit requires that the web server has never booted again, and that it answers only whom the firewall admits.
func (s *releasedSite) visit() error {
	ctx := s.u.ctx
	at, err := awaitRunning(ctx, s.u.nodes, shopVM, "")
	if err != nil {
		return err
	}

	var answer string
	err = retry(ctx, func() (err error) {
		answer, err = s.askShop(at.LAN.Server, at)
		return err
	})
	if err != nil {
		return err
	}
	number, err := strconv.Atoi(answer)
	if err != nil || number <= s.answers {
		return fmt.Errorf("the web server's answer after number %d is %q", s.answers, answer)
	}
	s.answers = number

	if answer, err := s.askShop(s.stranger, at); err == nil {
		return fmt.Errorf("the firewall has admitted a stranger, who got %q", answer)
	}
	return nil
}

// updateLive updates the pair under all its VMs. Each of two nodes needs the other's vote, unless HA is suspended.
func (s *releasedSite) updateLive() error {
	u := s.u
	image, err := qt.FromRoot("build/ringo") // the nodes run build/ringo-release
	if err != nil {
		return err
	}
	ringoctl := func(args ...string) func() error {
		return func() error { return errorOf(currentRingoctl.at(u.ctx, u.nodes[0], args...)) }
	}
	return inOrder(
		s.eachWriter((*localWriter).start),
		s.eachWriter((*localWriter).awaitWrites),
		ringoctl("cluster", "set", "--ha", "off", "--for", "30m"),
		ringoctl("cluster", "update", "--live", image),
		ringoctl("cluster", "set", "--ha", "on"),
		func() error { return s.checkKept(len(s.writers) + len([]string{clusterVM, uefiVM, shopVM})) },
		u.works,
		s.eachWriter((*localWriter).awaitMoreWrites),
		s.eachWriter((*localWriter).stop),
		s.visit,
	)
}

// checkKept requires that both nodes have started live, and have kept so many VMs together.
func (s *releasedSite) checkKept(want int) error {
	kept := 0
	for _, n := range s.u.nodes {
		now, err := n.Node().Get(s.u.ctx)
		if err != nil {
			return err
		}
		if now.LiveStart == nil {
			return fmt.Errorf("%s has not started live", n.Name)
		}
		kept += now.LiveStart.Kept
	}
	if kept != want {
		return fmt.Errorf("the nodes have kept %d VMs of %d", kept, want)
	}
	return nil
}

// verify compares the web server's disk, and reverts each local VM to the release's snapshot.
func (s *releasedSite) verify() error {
	defer s.stranger.Close()
	r := &backupRun{poolRun: s.u.poolRun}
	return inOrder(
		func() error { return r.at.Power(r.ctx, shopVM, v1.ActionStop) },
		func() error { return r.awaitReleased(shopVolume) },
		func() error { return r.compare(shopVM, 0, shopDisk()) },
		s.eachWriter((*localWriter).revert),
	)
}

// localWriter is a VM without HA that writes numbered blocks. It is off between its runs, since a drain would shut it down.
type localWriter struct {
	ctx        context.Context
	node       *qt.Managed
	vm, volume string
	// block is the newest one on its disk while it is off, and one that it has flushed while it runs.
	block int
	// snapshot is its disk's content in keptSnapshot.
	snapshot []byte
}

func (w *localWriter) create() error {
	if err := w.node.Volumes().Create(w.ctx, w.volume, 8<<20); err != nil {
		return err
	}
	return errorOf(w.node.VMs().Create(w.ctx, guestOn(w.vm, v1.DefinedDisk{Volume: w.volume}, "durable")))
}

func (w *localWriter) start() error { return w.node.Power(w.ctx, w.vm, v1.ActionStart) }

// awaitWrites waits until the guest has verified the disk as it was left, and has written to it.
func (w *localWriter) awaitWrites() error {
	return w.readStep(fmt.Sprintf(`(?s)RINGO-RESUMED %d\..*RINGO-STEP \d+\.`, w.block))
}

// awaitMoreWrites waits for a block after the last that the guest has reported so far.
func (w *localWriter) awaitMoreWrites() error {
	const lastStep = `(?s).*RINGO-STEP \d+\.`
	err := w.readStep(lastStep)
	for first := w.block; err == nil && w.block == first; time.Sleep(300 * time.Millisecond) {
		err = w.readStep(lastStep)
	}
	return err
}

// readStep takes the block's number from the guest's output, which must end with a step where it matches.
func (w *localWriter) readStep(pattern string) error {
	text, err := w.node.FindOutput(w.ctx, w.vm, pattern)
	if err != nil {
		return err
	}
	w.block, err = lastStepIn(text)
	return err
}

// stop cuts the VM's power. Its disk must have all that the guest has flushed.
func (w *localWriter) stop() error {
	if err := w.node.Power(w.ctx, w.vm, v1.ActionStop); err != nil {
		return err
	}
	disk, err := w.disk()
	if err != nil {
		return err
	}
	found := newestBlock(disk)
	if found < w.block {
		return fmt.Errorf("its disk has block %d, and it had flushed %d", found, w.block)
	}
	w.block = found
	return nil
}

func (w *localWriter) disk() ([]byte, error) {
	var content bytes.Buffer
	err := w.node.Download(w.ctx, w.volume, &content, nil)
	return content.Bytes(), err
}

func (w *localWriter) takeSnapshot() (err error) {
	if w.snapshot, err = w.disk(); err != nil {
		return err
	}
	return w.node.RunTask(w.ctx, "/v1/vms/"+w.vm+"/snapshots", v1.NewSnapshot{Name: keptSnapshot})
}

func (w *localWriter) revert() error {
	if err := w.node.RunTask(w.ctx, "/v1/vms/"+w.vm+"/snapshots/"+keptSnapshot+"/revert", nil); err != nil {
		return err
	}
	disk, err := w.disk()
	if err == nil && !bytes.Equal(disk, w.snapshot) {
		err = fmt.Errorf("its disk has block %d, and the snapshot had %d", newestBlock(disk), newestBlock(w.snapshot))
	}
	return err
}
