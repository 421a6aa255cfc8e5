package sharecmd

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/storage/share"
)

var shares = cli.TableOf((*client.Client).Shares, client.Shares.List, []any{"NAME", "URL", "STATE", "SIZE", "FREE", "SITE", "LIBRARY", "USED BY", "PROBLEM"},
	func(s *v1.ShareStatus) []any {
		size, free, problems := "", "", []string{}
		if s.Size > 0 {
			size, free = cli.Size(s.Size), cli.Size(s.Free)
		}
		for _, p := range s.Problems {
			problems = append(problems, p.Node+": "+p.Reason)
		}
		return []any{s.Name, s.URL, s.State, size, free, s.Site, cli.YesNo(s.Library == nil || *s.Library), cli.Commas(s.UsedBy), strings.Join(problems, "; ")}
	})

// New returns ringoctl share.
func New() *cobra.Command {
	return shares.Group("share", "manage the NFS exports and SMB shares of a NAS, and list their files", "list the shares, with their state on all nodes",
		append(putCommands(), discoverCommand(), filesCommand(), libraryCommand(),
			cli.DeleteOf((*client.Client).Shares, client.Shares.Delete, "delete a share that nothing names; its files stay", "The definition of the share $1 is deleted, with its password."))...)
}

// options are the flags of create and set.
type options struct {
	v1.Share
	secretFile string
	library    bool
}

func putCommands() []*cobra.Command {
	var o options
	c := &cobra.Command{
		Use: "create NAME URL", Args: cli.Exactly(2), RunE: cli.OnNode(o.run),
		Short: "connect to a share, and define it on all nodes",
		Long:  "URL is nfs://HOST/EXPORT or smb://USER@HOST/SHARE, with or without a folder. Asks for the password of an SMB user.",
	}
	f := c.Flags()
	f.StringVar(&o.secretFile, "secret-file", "", "the file with the SMB password; - asks for it, or reads the standard input")
	f.StringVar(&o.Site, "site", "", "the site in which the NAS stands")
	f.BoolVar(&o.library, "library", true, "list its ISOs and images in the library; --library=false leaves them out")
	both := shares.CreateAndSet(c, func(_ *cobra.Command, _ *client.Client, old *v1.ShareStatus) error {
		o.Share, o.library = old.Share, old.Library == nil || *old.Library
		return nil
	})
	both[1].Use, both[1].Args = "set NAME [URL]", cli.Between(1, 2)
	return both
}

func (o *options) run(cmd *cobra.Command, c *client.Client, args []string) error {
	s := o.Share
	s.Name, s.Library = args[0], &o.library
	if len(args) > 1 {
		s.URL = args[1]
	}
	a, err := share.ParseURL(s.URL)
	if err != nil {
		return fmt.Errorf("%w: %w", cli.ErrUsage, err)
	}
	before, _ := share.ParseURL(o.URL)
	if o.secretFile == "" && a.User != "" && a.User != before.User {
		o.secretFile = "-"
	}
	if o.secretFile != "" {
		if s.Secret, err = readPassword(cmd, o.secretFile, a.User); err != nil {
			return err
		}
	}
	return cli.Applied(cmd)(c.Shares().Put(cmd.Context(), s.Name, s))
}

func readPassword(cmd *cobra.Command, file, user string) (string, error) {
	password, err := cli.ReadSecret(cmd, file, "password of "+cli.OneLine(user))
	if e, named := errors.AsType[*fs.PathError](err); named { // the user may have given the password as the file name
		err = e.Err
	}
	if err != nil {
		return "", fmt.Errorf("--secret-file: %w", err)
	}
	return password, nil
}
