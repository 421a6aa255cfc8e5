package vmcmd

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
	"ringo/frontend/rfb"
)

func screenshotCommand() *cobra.Command {
	return &cobra.Command{
		Use: "screenshot NAME FILE.png", Short: "save a picture of a VM's screen",
		Long: "Saves a picture of a VM's screen. A file of that name is replaced; - is the standard output.",
		Args: cli.Exactly(2),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			png, err := c.VMs().Screenshot(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if args[1] == "-" && cli.Structured(cmd) {
				return fmt.Errorf("%w: with -o the picture needs a file", cli.ErrUsage)
			} else if args[1] == "-" {
				_, err = cli.Unfiltered(cmd.OutOrStdout()).Write(png)
				return err
			}
			return os.WriteFile(args[1], png, 0o600)
		}),
	}
}

func vncCommand() *cobra.Command {
	port, watch := uint16(0), false
	c := &cobra.Command{
		Use: "vnc NAME", Short: "serve a VM's screen to VNC viewers on this PC",
		Long: `Serves a VM's screen to VNC viewers on a loopback port of this PC, until Ctrl-C. It prints the
address and a password that is valid for one viewer, and then the next password.

A viewer stays connected while the VM is stopped, started, or migrated within its cluster.`,
		Example: "  ringoctl vm vnc win --port 5901\n  vncviewer 127.0.0.1::5901",
		Args:    cli.Exactly(1),
	}
	c.Flags().Uint16Var(&port, "port", 0, "TCP port to listen on; 0: any that is free")
	c.Flags().BoolVar(&watch, "watch", false, "ignore the viewers' keyboards and pointers")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		ctx := cmd.Context()
		p := &vncProxy{node: c, vm: args[0], watch: watch, out: cmd.OutOrStdout(), errors: cmd.ErrOrStderr()}
		conn, err := c.Screen(ctx, p.vm, true) // a refusal is told here, not to a viewer
		if err != nil {
			return err
		}
		_ = conn.Close()
		p.follows = len(nodesOf(ctx, c, p.vm)) == 1
		l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			return err
		}
		return p.serve(ctx, l)
	})
	return c
}

const (
	// loginTime is how long a viewer's user has to type the password.
	loginTime = 2 * time.Minute
	// redialTime is the wait before the screen is opened again.
	redialTime = 250 * time.Millisecond
)

// vncProxy is a VNC server for the screen of a VM. It decodes the node's updates and encodes them
// again, so that a viewer's session outlives a connection to the node.
type vncProxy struct {
	node    *client.Client
	vm      string
	watch   bool
	follows bool // the VM's name is unique in a cluster, so it can be found on another node

	mu          sync.Mutex // guards what follows
	out, errors io.Writer
	password    string
}

func (p *vncProxy) serve(ctx context.Context, l net.Listener) error {
	var viewers sync.WaitGroup
	defer viewers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	fmt.Fprintf(p.out, "address:  vnc://%s\n", l.Addr())
	p.renewPassword()
	for {
		viewer, err := l.Accept()
		if ctx.Err() != nil && err != nil {
			return nil
		}
		if err != nil {
			return err
		}
		viewers.Go(func() {
			if err := p.serveViewer(ctx, viewer); err != nil && !errors.Is(err, io.EOF) && ctx.Err() == nil {
				p.tell("%s: %s", viewer.RemoteAddr(), cli.OneLine(err.Error()))
			}
		})
	}
}

func (p *vncProxy) tell(format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.errors, format+"\n", args...)
}

// renewPassword makes one of eight characters, which is all that VNC uses.
func (p *vncProxy) renewPassword() {
	p.password = strings.ToLower(rand.Text()[:8])
	fmt.Fprintf(p.out, "password: %s\n", p.password)
}

func (p *vncProxy) authenticate(a *rfb.Attempt) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	known := a.Knows(p.password)
	if known {
		p.renewPassword()
	}
	return known
}

func (p *vncProxy) serveViewer(ctx context.Context, viewer net.Conn) error {
	var follower sync.WaitGroup
	defer follower.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = viewer.Close() })
	_ = viewer.SetDeadline(time.Now().Add(loginTime))
	if err := rfb.Accept(viewer, p.authenticate); err != nil {
		return err
	}
	_ = viewer.SetDeadline(time.Time{})
	conn, first, err := p.open(ctx)
	if err != nil {
		return err
	}
	relay := rfb.NewRelay(first)
	follower.Go(func() { p.follow(ctx, relay, conn, first) })
	return rfb.Serve(viewer, rfb.Config{Name: p.vm, Screen: relay, Input: relay})
}

// follow feeds the relay until ctx ends, from a new connection whenever one fails.
func (p *vncProxy) follow(ctx context.Context, relay *rfb.Relay, conn net.Conn, c *rfb.Client) {
	for {
		err := relay.Follow(c)
		_ = conn.Close()
		for tries := 1; err != nil; tries++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(min(time.Duration(tries), 20) * redialTime):
			}
			if conn, c, err = p.open(ctx); err != nil && tries == 5 && ctx.Err() == nil {
				p.tell("no connection to the screen of %s; still trying: %s", p.vm, cli.OneLine(err.Error()))
			}
		}
	}
}

// open connects to the screen, on the node that has the VM now.
func (p *vncProxy) open(ctx context.Context) (net.Conn, *rfb.Client, error) {
	conn, err := p.node.Screen(ctx, p.vm, p.watch)
	if err != nil && p.follows {
		if at := nodesOf(ctx, p.node, p.vm); len(at) == 1 {
			conn, err = p.node.On(at[0]).Screen(ctx, p.vm, p.watch)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	c, err := rfb.NewClient(conn)
	if err != nil {
		_ = conn.Close()
	}
	return conn, c, err
}

// nodesOf names the nodes of the cluster that have a VM of that name; none without a cluster.
func nodesOf(ctx context.Context, c *client.Client, vm string) (nodes []string) {
	cluster, _ := c.On("").Cluster().Get(ctx)
	for _, v := range cluster.VMs {
		if v.Name == vm {
			nodes = append(nodes, v.Node)
		}
	}
	return nodes
}
