package vmcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
)

func connectCommand() *cobra.Command {
	listen := ""
	c := &cobra.Command{
		Use:   "connect NAME PORT",
		Short: "connect this terminal, or a port of this PC, to a program in a VM that listens on AF_VSOCK",
		Long: `Connects the standard input and output to a program in a VM that listens on a port of
AF_VSOCK. The VM needs vsock: true in its definition, and no network.

With --listen, clients of a TCP port of this PC are connected to the program, until Ctrl-C.`,
		Example: `  ssh -o ProxyCommand='ringoctl vm connect web 22' root@web
  ringoctl vm connect web 80 --listen 8080`,
		Args: cli.Exactly(2),
	}
	c.Flags().StringVar(&listen, "listen", "", "`[ADDRESS:]PORT` of this PC; without an address only this PC can connect")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		port, err := strconv.ParseUint(strings.TrimSpace(args[1]), 10, 32)
		if err != nil || port == 0 {
			return fmt.Errorf("found port %q, expected a number from 1 to 4294967295", args[1])
		}
		dial := func(ctx context.Context) (Stream, error) { return c.Dial(ctx, args[0], uint32(port)) }
		if listen != "" {
			return Forward(cmd, listen, dial)
		}
		s, err := dial(cmd.Context())
		if err != nil {
			return err
		}
		defer s.Close()
		return join(s, cmd.InOrStdin(), cli.Unfiltered(cmd.OutOrStdout()))
	})
	return c
}

// Stream is a connection to a program in a guest.
type Stream interface {
	io.ReadWriteCloser
	CloseWrite() error
}

// join copies the input to the program, and the program's output back until EOF.
func join(s Stream, in io.Reader, out io.Writer) error {
	go func() {
		if _, err := io.Copy(s, in); err == nil {
			_ = s.CloseWrite()
		}
	}()
	_, err := io.Copy(out, s)
	return err
}

// Forward listens at a TCP address, and connects each client to a new Stream
// from dial. A port without a host is opened on 127.0.0.1.
func Forward(cmd *cobra.Command, address string, dial func(context.Context) (Stream, error)) error {
	if !strings.Contains(address, ":") {
		address = net.JoinHostPort("127.0.0.1", address)
	}
	ctx := cmd.Context()
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	fmt.Fprintf(cmd.ErrOrStderr(), "listening on %s; Ctrl-C ends it\n", l.Addr())
	var clients sync.WaitGroup
	defer clients.Wait()
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) && ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		clients.Go(func() {
			defer c.Close()
			defer context.AfterFunc(ctx, func() { _ = c.Close() })()
			s, err := dial(ctx)
			if err == nil {
				defer s.Close()
				err = join(s, c, c)
			}
			if err != nil && ctx.Err() == nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s: %s\n", c.RemoteAddr(), cli.OneLine(err.Error()))
			}
		})
	}
}
