package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
)

// AllCommands returns c and all its subcommands, at any depth.
func AllCommands(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, below := range c.Commands() {
		all = append(all, AllCommands(below)...)
	}
	return all
}

// Exactly requires a fixed number of arguments.
func Exactly(n int) cobra.PositionalArgs { return Between(n, n) }

// Between requires at least least and at most most arguments.
func Between(least, most int) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) < least || len(args) > most {
			want := strconv.Itoa(least)
			switch {
			case most == least:
			case len(args) < least:
				want = "at least " + want
			default:
				want = "at most " + strconv.Itoa(most)
			}
			return fmt.Errorf("%w: found %d arguments %q, expected %s", ErrUsage, len(args), args, want)
		}
		return nil
	}
}

// Group returns a command that does nothing itself, and has the subcommands
// below.
func Group(use, about string, below ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: about}
	c.AddCommand(below...)
	return c
}

// SizeFlag is a flag whose value is a size such as 2G.
type SizeFlag uint64

func (s *SizeFlag) Type() string { return "size" }

func (s *SizeFlag) String() string { return bundle.FormatSize(uint64(*s)) }

func (s *SizeFlag) Set(text string) error {
	n, err := bundle.ParseSize(text)
	*s = SizeFlag(n)
	if err == nil && n < 1<<20 {
		if strings.Trim(text, "0123456789") != "" {
			return fmt.Errorf("found %s, expected at least 1M", text)
		}
		return fmt.Errorf("found %s, which is less than 1M; write the unit, as in 20G", text)
	}
	return err
}
