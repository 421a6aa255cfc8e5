package poolcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func discoverCommand() *cobra.Command {
	var q v1.SANQuery
	var secretFile, discoveryFile string
	c := &cobra.Command{
		Use: "discover PORTAL", Args: cli.Exactly(1), Short: "list the targets of an iSCSI or NVMe/TCP portal, with their LUNs",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			if q.Secret, err = chapSecret(cmd, "secret-file", secretFile, q.User); err != nil {
				return err
			}
			if q.DiscoverySecret, err = chapSecret(cmd, "discovery-secret-file", discoveryFile, q.DiscoveryUser); err != nil {
				return err
			}
			q.Portal = args[0]
			found, err := c.Node().DiscoverTargets(cmd.Context(), q)
			if err != nil {
				return err
			}
			defer cli.Warn(cmd, remarks(found))
			return cli.Show(cmd, found, func(row func(...any)) {
				row("TARGET", "PORTALS", "LUN", "SIZE", "WHAT")
				for _, t := range found.Targets {
					if len(t.LUNs) == 0 {
						row(t.Name, cli.Commas(t.Portals), "", "", "")
					}
					for _, u := range t.LUNs {
						row(t.Name, cli.Commas(t.Portals), u.Number, cli.Size(u.Size), strings.Join(strings.Fields(u.Model+" "+u.Serial), " "))
					}
				}
			})
		}),
	}
	f := c.Flags()
	f.StringVar(&q.Protocol, "protocol", "", "iscsi or nvme-tcp (default: nvme-tcp at the ports 4420 and 8009)")
	f.StringVar(&q.Initiator, "initiator", "", "the node's name there")
	f.StringVar(&q.User, "user", "", "the CHAP name for the targets")
	f.StringVar(&secretFile, "secret-file", "", "a file with its secret; - is the standard input")
	f.StringVar(&q.DiscoveryUser, "discovery-user", "", "the CHAP name for the list of targets, if it differs")
	f.StringVar(&discoveryFile, "discovery-secret-file", "", "a file with its secret")
	return c
}

// chapSecret reads a CHAP secret from file. If there is a user but no file, it
// prompts for the secret.
func chapSecret(cmd *cobra.Command, flag, file, user string) (string, error) {
	if file == "" && user == "" {
		return "", nil
	} else if file == "" {
		file = "-"
	}
	secret, err := cli.ReadSecret(cmd, file, "CHAP secret of "+cli.OneLine(user))
	if e, named := errors.AsType[*fs.PathError](err); named { // the name may be the secret itself
		err = e.Err
	}
	if err != nil {
		return "", fmt.Errorf("--%s: %w", flag, err)
	}
	return secret, nil
}

func noTarget(found v1.FoundTargets) string {
	return "the portal shows no target to " + found.Initiator + "; allow that initiator on the array"
}

func remarks(found v1.FoundTargets) (all []string) {
	for _, t := range found.Targets {
		if t.Problem != "" {
			all = append(all, t.Name+": "+t.Problem)
		} else if t.NoDigests {
			all = append(all, t.Name+" has no CRC32C digests; it needs --digests false")
		}
	}
	if len(found.Targets) == 0 {
		all = append(all, noTarget(found))
	}
	if found.Partial {
		all = append(all, "the portal has more targets or LUNs than these")
	}
	return all
}

// chooseTarget fills in a missing --target for san create, if the first portal
// offers exactly one target.
func chooseTarget(cmd *cobra.Command, c *client.Client, _ []string) error {
	flags := cmd.Flags()
	values := func(name string) []string {
		all, _ := flags.GetStringSlice(name)
		return all
	}
	first := func(name string) string { return append(values(name), "")[0] }
	if first("portal") == "" || flags.Changed("target") || flags.Changed("wwpn") {
		return nil
	}
	self, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	q := v1.SANQuery{Portal: first("portal"), User: first("user")}
	for _, v := range values("initiator") {
		if node, name, own := strings.Cut(v, "="); !own && q.Initiator == "" {
			q.Initiator = v
		} else if node == self.Name {
			q.Initiator = name
		}
	}
	if file := first("secret-file"); file != "" {
		if q.Secret, err = chapSecret(cmd, "secret-file", file, q.User); err != nil {
			return err
		}
		if file == "-" || first("target-secret-file") != "-" { // a pipe cannot be read again
			cmd.SetIn(strings.NewReader(q.Secret))
			values := flags.Lookup("secret-file").Value.(interface{ Replace([]string) error })
			_ = values.Replace([]string{"-"}) // it cannot fail
		}
	}
	found, err := c.Node().DiscoverTargets(cmd.Context(), q)
	switch {
	case cli.LacksRoute(err):
		return fmt.Errorf("%w: --target is needed, since this node cannot list targets", cli.ErrUsage)
	case err != nil:
		return fmt.Errorf("without --target the portal is asked: %w", err)
	case len(found.Targets) == 0:
		return errors.New(noTarget(found))
	case len(found.Targets) > 1:
		var names []string
		for _, t := range found.Targets {
			names = append(names, t.Name)
		}
		return fmt.Errorf("%w: --target is needed; the portal has %s", cli.ErrUsage, strings.Join(names, ", "))
	}
	t := found.Targets[0]
	if strings.HasSuffix(q.Portal, ":8009") && !slices.Contains(t.Portals, q.Portal) {
		return fmt.Errorf("%w: --portal: that port is for discovery; %s is at %s", cli.ErrUsage, t.Name, strings.Join(t.Portals, ", "))
	}
	cli.Note(cmd, q.Portal)("its only target is %s", t.Name)
	return flags.Set("target", t.Name)
}
