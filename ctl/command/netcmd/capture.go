package netcmd

import (
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// captureFlags are the flags of net capture.
type captureFlags struct {
	v1.Capture
	vm, uplink string
	nic        int
	size       cli.SizeFlag
	length     string
}

func captureCommand() *cobra.Command {
	f := &captureFlags{size: v1.DefaultCaptureSize}
	c := &cobra.Command{
		Use: "capture FILE", Args: cli.Exactly(1), Short: "capture the packets of a VM's NIC or of an uplink, as pcap",
		Long: `Captures the packets of a VM's NIC or of an uplink, until a limit is reached or you press Ctrl-C.
Wireshark, tshark and tcpdump read the file. A file of that name is replaced; - is the standard output.`,
		RunE: cli.OnNode(f.run),
	}
	c.Flags().StringVar(&f.vm, "vm", "", "capture on a NIC of this VM")
	c.Flags().IntVar(&f.nic, "nic", 0, "the number of that NIC, as in the port names of net list")
	c.Flags().StringVar(&f.uplink, "uplink", "", "capture on this NIC of the node")
	c.Flags().StringVar(&f.Filter, "filter", "", "which packets, in tcpdump's syntax")
	c.Flags().Uint64Var(&f.Count, "count", 0, "end after so many packets")
	c.Flags().Var(&f.size, "size", "end before the file is larger")
	c.Flags().StringVar(&f.length, "for", "10m", "end after this time")
	c.Flags().Uint64Var(&f.SnapLength, "snap-length", 0, "keep only so many bytes of each packet")
	return cli.TextOutput(c)
}

// complete checks the flags, and fills in the request.
func (f *captureFlags) complete(cmd *cobra.Command, file string) error {
	switch {
	case (f.vm == "") == (f.uplink == ""):
		return fmt.Errorf("%w: give either --vm or --uplink", cli.ErrUsage)
	case f.vm == "" && cmd.Flags().Changed("nic"):
		return fmt.Errorf("%w: --nic needs --vm", cli.ErrUsage)
	case f.size == 0:
		return fmt.Errorf("%w: --size: found 0, expected a size such as 10M", cli.ErrUsage)
	case file == "-" && cli.IsTerminal(cli.Unfiltered(cmd.OutOrStdout())):
		return fmt.Errorf("%w: pcap is not for a terminal; give a file, or pipe it to tshark -r -", cli.ErrUsage)
	}
	length, err := cli.ParseLength("--for", f.length)
	f.Seconds, f.Size = uint64(math.Ceil(length.Seconds())), uint64(f.size)
	return err
}

func (f *captureFlags) run(cmd *cobra.Command, c *client.Client, args []string) error {
	if err := f.complete(cmd, args[0]); err != nil {
		return err
	}
	out := &captureFile{cmd: cmd, name: args[0]}
	var result v1.CaptureResult
	var err error
	if f.vm != "" {
		result, err = c.VMs().Capture(cmd.Context(), f.vm, f.nic, f.Capture, out)
	} else {
		result, err = c.Node().Capture(cmd.Context(), f.uplink, f.Capture, out)
	}
	if out.to == nil {
		return cli.Explain(err, captureFlag)
	}
	if cmd.Context().Err() != nil { // Ctrl-C is the usual end
		err = nil
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "packets captured: %d%s\n", result.Packets, captureEnds[result.End])
	if result.Lost > 0 {
		cli.Warn(cmd, []string{fmt.Sprintf("%d more packets came faster than they could be sent; use --filter or --snap-length", result.Lost)})
	}
	return errors.Join(err, out.close())
}

var captureEnds = map[string]string{
	"size":      "; the file has reached --size",
	"time":      "; the time of --for is over",
	"unplugged": "; the NIC has gone, as when its VM stops or migrates",
}

// captureFlag names the flag that a problem is about.
func captureFlag(p v1.Problem) string {
	if p.Field == "seconds" {
		return "--for, in seconds"
	}
	return "--" + p.Field
}

// captureFile is opened by its first write, so that a refused capture replaces no file.
type captureFile struct {
	cmd  *cobra.Command
	name string
	to   io.Writer
	file *os.File
}

// Write implements io.Writer.
func (c *captureFile) Write(p []byte) (int, error) {
	if c.to == nil {
		if err := c.open(); err != nil {
			return 0, err
		}
		fmt.Fprintln(c.cmd.ErrOrStderr(), "capturing; Ctrl-C ends it")
	}
	return c.to.Write(p)
}

func (c *captureFile) open() error {
	if c.name == "-" {
		c.to = cli.Unfiltered(c.cmd.OutOrStdout())
		return nil
	}
	file, err := os.OpenFile(c.name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	c.file, c.to = file, file
	return nil
}

func (c *captureFile) close() error {
	if c.file == nil {
		return nil
	}
	return c.file.Close()
}
