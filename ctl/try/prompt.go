package try

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

const promptHelp = `Commands: off NODE    powers a node off             on NODE     powers it on
          pull NODE   unplugs its network cable     plug NODE   plugs it in
          cut NODE    cuts its storage link         mend NODE   restores the link
          off ARRAY   powers array1 or array2 off   on ARRAY    powers it on
          protect     makes the VM fault-tolerant   unprotect   back to failover
          show        nodes, VMs and the pool       quit        stops everything
`

// prompt reads and runs commands until quit.
func (r *cluster) prompt(ctx context.Context, in io.Reader) error {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(in); s.Scan(); {
			select {
			case lines <- s.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	for {
		fmt.Fprint(r.out, "> ")
		select {
		case line, more := <-lines:
			if !more {
				<-ctx.Done() // no more input: run until interrupted
				return nil
			}
			words := strings.Fields(line)
			if len(words) == 0 {
				continue
			}
			if words[0] == "quit" || words[0] == "exit" {
				return nil
			}
			if err := r.do(ctx, words); err != nil {
				fmt.Fprintln(r.out, err)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// do carries out a command.
func (r *cluster) do(ctx context.Context, words []string) error {
	if words[0] == "show" {
		return r.show(ctx)
	}
	if len(words) == 1 && (words[0] == "protect" || words[0] == "unprotect") {
		return r.protect(ctx, words[0] == "protect")
	}
	if len(words) == 2 && (words[0] == "off" || words[0] == "on") && r.arrays.setPower(words[1], words[0] == "on") {
		return nil
	}
	var s *node
	if len(words) == 2 {
		i := slices.IndexFunc(r.nodes, func(s *node) bool { return s.name == words[1] || strconv.Itoa(s.number+1) == words[1] })
		if i < 0 {
			return fmt.Errorf("found the node %q, there are node1 to node%d", words[1], len(r.nodes))
		}
		s = r.nodes[i]
	}
	switch {
	case s != nil && words[0] == "off":
		s.powerOff()
	case s != nil && words[0] == "on":
		if s.off == nil {
			r.powerOn(ctx, s)
		}
	case s != nil && (words[0] == "pull" || words[0] == "plug"):
		r.lan.Pull(s.number, words[0] == "pull")
	case s != nil && (words[0] == "cut" || words[0] == "mend"):
		r.arrays.setCut(s.number, words[0] == "cut")
	default:
		return fmt.Errorf("%s", strings.TrimSpace(promptHelp))
	}
	return nil
}

// overview returns the first node that answers, and its view of the cluster.
func (r *cluster) overview(ctx context.Context) (_ *node, x v1.Cluster, err error) {
	err = errors.New("no node has power")
	for _, s := range r.nodes {
		if s.off == nil {
			continue
		}
		short, cancel := context.WithTimeout(ctx, 5*time.Second)
		x, err = s.client.Cluster().Get(short)
		cancel()
		if err == nil {
			return s, x, nil
		}
	}
	return nil, x, err
}

func (r *cluster) show(ctx context.Context) error {
	s, x, err := r.overview(ctx)
	if err != nil {
		return err
	}
	return errors.Join(r.printStatus(r.out, &x), r.showPool(ctx, s))
}

// protect turns the fault tolerance of the VM on or off.
func (r *cluster) protect(ctx context.Context, on bool) error {
	s, _, err := r.overview(ctx)
	if err == nil {
		err = s.client.VMs().SetFaultTolerance(ctx, demoVM, client.Any, on, "")
	}
	if err != nil || !on {
		return err
	}
	fmt.Fprintf(r.out, "%s is fault-tolerant, and its memory is copied to a secondary.\n", demoVM)
	secondary, err := s.client.VMs().AwaitSecondary(ctx, demoVM)
	if secondary != "" {
		fmt.Fprintf(r.out, "The secondary on %s is ready. Watch the counter, and power the VM's node off.\n", secondary)
	}
	return err
}

// showPool prints the routes of the cluster pool, and the copies that are not current.
func (r *cluster) showPool(ctx context.Context, s *node) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	p, err := s.client.Pools().Get(ctx, demoPool)
	for _, l := range p.LUNs {
		var routes []string
		for _, x := range l.Routes {
			routes = append(routes, x.Node+" "+facts.Route(&v1.Route{State: x.State, Via: x.Via, Outdated: x.Outdated}))
		}
		fmt.Fprintf(r.out, "%s: %s\n", l.Name, strings.Join(routes, ", "))
	}
	for _, v := range p.Degraded {
		for _, c := range v.Legs {
			fmt.Fprintf(r.out, "%s on %s: %s\n", v.Name, strings.Join(c.LUNs, ", "), c.State)
		}
	}
	return err
}
