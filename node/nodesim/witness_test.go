package nodesim

import (
	"context"
	"net"
	"net/netip"
	"os"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/cluster/witness"
)

const (
	witnessName = "w"
)

var witnessAddress = netip.MustParseAddr("10.0.0.99")

// witnessPC runs the real witness, with its log in a file.
type witnessPC struct {
	w     *world
	power chan struct{} // held while it starts or stops
	end   func()        // nil while it is off
}

// members counts the nodes and the witness.
func (w *world) members() int {
	if w.witness != nil {
		return len(w.machines) + 1
	}
	return len(w.machines)
}

// folder lies beside the keys, which each world of a seed has for itself.
func (p *witnessPC) folder() string { return p.w.keys.Path + "-witness" }

func (p *witnessPC) join() {
	w := p.w
	who := state.Member{Name: witnessName, Witness: true, Addresses: []string{witnessAddress.String()}}
	i, err := w.machines[0].up.Load().member.Invite(w.t.Context(), who)
	require.NoError(w.t, err)
	require.NoError(w.t, os.Mkdir(p.folder(), 0o700))
	require.NoError(w.t, (&witness.Bootstrap{Cluster: i.Cluster, Name: i.Name, Members: i.Members, Site: w.net.sites[witnessAddress]}).Save(p.folder()))
	p.start()
}

func (p *witnessPC) start() {
	p.power <- struct{}{}
	defer func() { <-p.power }()
	if p.end != nil {
		return
	}
	w := p.w
	own, err := w.keys.Node(witnessName)
	require.NoError(w.t, err)
	bootstrap, err := witness.Read(p.folder())
	require.NoError(w.t, err)
	h, done := w.net.PowerOn(witnessAddress.String(), latency), make(chan error, 1)
	life, cancel := context.WithCancel(context.Background())
	c := witness.Config{
		Keys:   own.ForWitness(),
		Folder: p.folder(), Port: member.Port, Listen: h.Listen(member.Port),
		Dial: func(ctx context.Context, address string) (net.Conn, error) { return h.Dial(ctx, "tcp", address) },
		Log:  func(format string, args ...any) { w.logf("the witness: "+format, args...) },
	}
	go func() { done <- witness.Run(life, c, bootstrap) }()
	p.end = func() {
		h.PowerOff()
		cancel()
		require.NoError(w.t, <-done)
	}
}

func (p *witnessPC) stop() {
	p.power <- struct{}{}
	defer func() { <-p.power }()
	if p.end != nil {
		p.end()
		p.end = nil
	}
}
