package cases

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	v1 "ringo/api/v1"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/netns"
)

// TestWitness: of two nodes with a witness, either may lose its power or its network. The loss of the
// witness stops nothing, and it goes on from its folder.
func TestWitness(t *testing.T) {
	s := poolCluster(nodeFiles(), nodeDisks())
	s.Name = "nodes-witness"
	runWithWitness(t, s, nil, func(r *poolRun, w *witness) error {
		restart := func(r *poolRun) error {
			w.stop()
			if err := r.until("the witness is missed", func() bool { return w.member(r).Problem != "" }); err != nil {
				return err
			}
			if err := r.migrate(); err != nil {
				return err
			}
			return w.start(r)
		}
		return r.repeat((*poolRun).loseNode, (*poolRun).loseNode, restart, (*poolRun).isolate)
	})
}

// TestSites: a node and an array in each of two sites, and a witness in a third. The VM has a copy in each.
// Either site is lost with the VM, and then the link between them.
func TestSites(t *testing.T) {
	s := poolCluster(nodeFiles(), nodeDisks())
	s.Name, s.Sites = "nodes-sites", []string{"east", "west"}
	s.Config = strings.Replace(s.Config, `name: "{node}"`, `name: "{node}", site: "{site}"`, 1)
	runWithWitness(t, s, []string{"--site", "office"}, func(r *poolRun, _ *witness) error {
		east, west := r.nodes[0], r.nodes[1]
		if err := errors.Join(east.Cluster().PreferSite(r.ctx, "east"), checkSites(r)); err != nil {
			return err
		}
		in := func(site *qt.Managed, fault func() error) func(*poolRun) error {
			return func(r *poolRun) error {
				if r.at != site {
					if err := r.migrate(); err != nil {
						return err
					}
				}
				if err := r.until("the preferred site has the leader", func() bool { return memberOf(r, east.Name).Leads }); err != nil {
					return err
				}
				return fault()
			}
		}
		loseSite := func() error {
			n := r.at
			return r.failOver(1, func(on bool) error { return errors.Join(n.SetPower(on), n.Arrays[n.Number].SetPower(on)) })
		}
		cutLink := func() error { return r.partition(1, func(cut bool) { qt.CutSites(r.nodes, cut) }) }
		return r.repeat(in(east, loseSite), in(west, loseSite), in(west, cutLink))
	})
}

// checkSites verifies that the nodes measure the distance, and that each site has a copy.
func checkSites(r *poolRun) error {
	if err := r.until(fmt.Sprint("the nodes measure at least ", qt.SiteRoundTrip), func() bool {
		c, _ := r.at.Cluster().Get(r.ctx)
		return slices.ContainsFunc(c.Links, func(l v1.Link) bool {
			return l.Node == "node1" && l.Peer == "node2" && l.RoundTrip >= float64(qt.SiteRoundTrip.Milliseconds())
		})
	}); err != nil {
		return err
	}
	v, err := r.at.Volumes().Details(r.ctx, poolVolume)
	if err == nil && (len(v.Legs) != 2 || v.Legs[0].Site == v.Legs[1].Site) {
		err = fmt.Errorf("the volume has the copies %+v", v.Legs)
	}
	return err
}

// memberOf returns a member as the VM's node sees it; the zero value if that does not know it.
func memberOf(r *poolRun, name string) v1.Member {
	c, _ := r.at.Cluster().Get(r.ctx)
	if i := slices.IndexFunc(c.Members, func(m v1.Member) bool { return m.Name == name }); i >= 0 {
		return c.Members[i]
	}
	return v1.Member{}
}

// witnessAddress is the address of a tap device on the nodes' LAN.
const witnessAddress = "10.9.0.9"

// runWithWitness runs two nodes with two arrays, "ringoctl witness" with more arguments, and a VM on a
// mirrored volume. The witness dials the nodes' own addresses, so all of it runs in a network namespace.
func runWithWitness(t *testing.T, s qt.Case, arguments []string, course func(*poolRun, *witness) error) {
	if !netns.Inside() {
		schedule(t)
		isolate(t, 2)
		return
	}
	w := &witness{}
	if err := lab.Need("ringoctl", &w.program); err != nil {
		report(t, qt.Result{Name: s.Name, Verdict: qt.Fail}.NotStarted(err))
		return
	}
	require.NoError(t, netns.IP("link set lo up", "tuntap add tap0 mode tap", "link set tap0 address 02:00:00:09:00:09 up",
		"address add "+witnessAddress+"/24 dev tap0"))
	s.Nodes, s.Arrays = 2, []string{qt.Tgt, qt.Tgt}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) (err error) {
		n := nodes[0]
		tap, err := attachTap(n.LAN, "tap0")
		if err != nil {
			return err
		}
		defer tap.Close()
		if w.log, err = os.Create(filepath.Join(n.Folder, s.Name+"-witness.log")); err != nil {
			return err
		}
		defer w.log.Close()
		w.arguments = []string{"witness", "--data", t.TempDir()}
		r := &poolRun{ctx: ctx, nodes: nodes, at: n}
		if err := gather(ctx, nodes); err != nil {
			return err
		}
		defer func() { w.stop() }()
		if err := w.start(r, append(arguments, "--config", n.Keys, "--node", n.Name+"="+wireAddress(0), "--address", witnessAddress)...); err != nil {
			return err
		}
		if err := r.begin(twoArrays()); err != nil {
			return err
		}
		return course(r, w)
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// witness is a process of "ringoctl witness".
type witness struct {
	program   string
	arguments []string // of every start
	log       *os.File
	stop      func() // kills it
}

func (*witness) member(r *poolRun) v1.Member { return memberOf(r, "witness") }

// start starts the witness, and waits until all members vote.
func (w *witness) start(r *poolRun, more ...string) error {
	ctx, kill := context.WithCancel(r.ctx)
	cmd := exec.CommandContext(ctx, w.program, slices.Concat(w.arguments, more)...)
	cmd.Stdout, cmd.Stderr = w.log, w.log
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		state, err := qt.RunGroup(cmd, func() {})
		fmt.Fprintln(w.log, "ended:", state, err)
	}()
	w.stop = func() {
		kill()
		<-ended
	}
	for m := w.member(r); !m.Witness || !m.Votes || m.Problem != ""; m = w.member(r) {
		select {
		case <-ended:
			return fmt.Errorf("the witness has ended without a vote; see %s", w.log.Name())
		case <-time.After(200 * time.Millisecond):
		}
	}
	return settled(r.ctx, r.nodes)
}

// tapPort is a tap device as a port of a switch.
type tapPort struct{ *os.File }

// attachTap connects a tap device to a LAN until it is closed.
func attachTap(l *qt.LAN, name string) (*tapPort, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	tap := &tapPort{os.NewFile(uintptr(fd), name)}
	port, err := l.Add(vswitch.PortConfig{Name: name})
	if err != nil {
		return nil, errors.Join(err, tap.Close())
	}
	port.Connect(tap)
	go func() {
		defer port.Close()
		for buffer := make([]byte, 1<<11); ; {
			n, err := tap.Read(buffer)
			if err != nil {
				return
			}
			port.Send([]ether.Frame{{Pieces: [][]byte{buffer[:n]}, Len: n}})
		}
	}()
	return tap, nil
}

func (*tapPort) Features() ether.Features { return ether.Features{MTU: 1500} }

func (p *tapPort) Send(batch []ether.Frame) int {
	for _, f := range batch {
		_, _ = p.Write(slices.Concat(f.Pieces...)) // frames may be lost on any wire
	}
	return len(batch)
}
