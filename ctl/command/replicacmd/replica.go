package replicacmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/internal/limits"
)

func printNotes(cmd *cobra.Command, x *v1.Replica) {
	for _, text := range append([]string{x.Error, x.Obstacle}, x.Notes...) {
		if text != "" {
			cli.Note(cmd, x.Name)("%s", text)
		}
	}
}

func New() *cobra.Command {
	replicas := cli.TableOf((*client.Client).Replicas, client.Replicas.List,
		[]any{"NAME", "FROM", "NODE", "EVERY", "AGE", "SIZE", "RECEIVED", "FULL COPIES", "STATE"}, func(x *v1.Replica) []any {
			age := "-"
			if x.Age != nil {
				age = (time.Duration(*x.Age) * time.Second).String()
			}
			return []any{x.Name, x.Settings.From[0], x.Node, time.Duration(x.Settings.Every) * time.Second, age, cli.Size(x.Size), cli.Size(x.Received), x.FullCopies, replicaState(x)}
		})
	replicas.Notes = printNotes
	sync := &cobra.Command{Use: "sync NAME", Short: "bring a replica up to date now", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.FollowStarted(cmd, c)(c.Replicas().Sync(cmd.Context(), args[0]))
		})}
	resync := &cobra.Command{Use: "resync NAME", Short: "confirm a full copy from a source that has no snapshot in common with the replica", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.FollowStarted(cmd, c)(c.Replicas().Resync(cmd.Context(), args[0]))
		})}
	remove := cli.DeleteOf((*client.Client).Replicas, client.Replicas.Remove, "delete a replica; its volumes go to the trash, and its earlier recovery points are deleted",
		"The replica $1 is deleted. Its earlier recovery points are lost for good.")
	return replicas.Group("replica", "keep copies of another installation's VMs, and take them over", "list the replicas, with their ages",
		setReplicaCommand("create", "begin to pull a VM from another installation"), setReplicaCommand("set", "change the settings of a replica"),
		listPointsCommand(), sync, resync,
		holdCommand("hold", "keep a recovery point from expiring", client.Replicas.Hold),
		cli.Irreversible("The recovery point $2 of $1 is deleted, unless the retention keeps it.",
			holdCommand("release", "end the hold of a recovery point; it is deleted unless the retention keeps it", client.Replicas.Release)),
		testReplicaCommand(), promoteReplicaCommand(), reverseReplicaCommand(), remove)
}

// replicaFlags adds the flags for a replica's settings. The returned function
// applies the flags that the user has given.
func replicaFlags(c *cobra.Command) func(*v1.ReplicaSettings) error {
	var s v1.ReplicaSettings
	f := c.Flags()
	f.StringSliceVar(&s.From, "from", nil, "a node of the source, as HOST, HOST:PORT or https://HOST:PORT; may be repeated")
	f.StringVar(&s.VM, "source-vm", "", "the VM's name at the source (default NAME)")
	ca := f.String("ca", "", "the file with the certificate of the source's CA: authority.pem in its key folder")
	f.StringVar(&s.Secret, "secret", "", "the secret that holds a token of the source with the role export")
	f.StringVar(&s.Proxy, "proxy", "", "http://HOST:PORT of a proxy to the source")
	f.StringVar(&s.Pool, "pool", "", "the pool for the replica (default: the only one)")
	networks := f.StringArray("network", nil, "THEIRS=NETWORK maps a network of the source, NETWORK alone all others; NICs of other networks are disconnected")
	every := f.Duration("every", 15*time.Minute, "from one sync to the next")
	maxAge := f.Duration("max-age", 0, "an older replica is a problem (default: three intervals, and 10m at least)")
	f.Var((*cli.SizeFlag)(&s.Rate), "rate", "bytes a second, such as 20M; 0: no limit")
	f.BoolVar(&s.AllowFiles, "allow-files", false, "let the source's definition name files of this node's bundle, such as a kernel")
	last := f.Int("keep-last", v1.DefaultKeepLast, "keep so many of the newest recovery points")
	hourly := f.Int("keep-hourly", v1.DefaultKeepHourly, "also keep the first point of each of so many hours")
	daily := f.Int("keep-daily", v1.DefaultKeepDaily, "also keep the first point of each of so many days")
	holdAbove := f.Int("hold-above", v1.DefaultHoldAbove, "hold an earlier point and raise an alert if a sync overwrites more than this percentage of a disk's data, or a day's syncs that of all disks; 100: never")
	return func(to *v1.ReplicaSettings) error {
		if f.Changed("ca") {
			var err error
			if to.CA, err = cli.ReadCertificates(c, "ca", *ca); err != nil {
				return err
			}
		}
		for name, change := range map[string]func(){
			"from": func() { to.From = s.From }, "source-vm": func() { to.VM = s.VM }, "secret": func() { to.Secret = s.Secret },
			"proxy": func() { to.Proxy = s.Proxy }, "pool": func() { to.Pool = s.Pool }, "rate": func() { to.Rate = s.Rate },
			"every": func() { to.Every = int(every.Seconds()) }, "max-age": func() { to.MaxAge = int(maxAge.Seconds()) },
			"allow-files": func() { to.AllowFiles = s.AllowFiles }, "network": func() { to.Networks = vmimport.ParseNetworks(*networks) },
			"keep-last": func() { to.KeepLast = last }, "keep-hourly": func() { to.KeepHourly = hourly },
			"keep-daily": func() { to.KeepDaily = daily }, "hold-above": func() { to.HoldAbove = holdAbove },
		} {
			if f.Changed(name) {
				change()
			}
		}
		switch {
		case len(to.From) == 0 || to.CA == "" || to.Secret == "":
			return errors.New("a replica needs --from, --ca and --secret")
		case *every < time.Minute || *maxAge != 0 && *maxAge < time.Minute:
			return errors.New("--every and --max-age are 1m at least")
		}
		return nil
	}
}

func setReplicaCommand(verb, about string) *cobra.Command {
	c := &cobra.Command{Use: verb + " NAME", Short: about, Args: cli.Exactly(1)}
	if verb == "create" {
		c.Aliases = []string{"add"}
	}
	change := replicaFlags(c)
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		all, err := c.Replicas().List(cmd.Context())
		if err != nil {
			return err
		}
		var s v1.ReplicaSettings
		switch i := slices.IndexFunc(all, func(x v1.Replica) bool { return x.Name == args[0] }); {
		case i >= 0 && verb == "create":
			return fmt.Errorf("there is a replica %s already; ringoctl replica set changes it", args[0])
		case i >= 0:
			s = all[i].Settings
		case verb != "create":
			return fmt.Errorf("there is no replica %s", args[0])
		}
		if err := change(&s); err != nil {
			return err
		}
		return cli.Applied(cmd)(c.Replicas().Set(cmd.Context(), args[0], s))
	})
	return c
}

func replicaState(x *v1.Replica) string {
	var all []string
	for _, s := range []struct {
		is   bool
		text string
	}{
		{x.Age == nil, "no copy yet"}, {x.TooOld, "too old"}, {x.Error != "", "last sync failed"}, {x.Obstacle != "", "cannot be promoted"},
		{x.NeedsResync, "needs a resync"}, {slices.ContainsFunc(x.Points, func(p v1.RecoveryPoint) bool { return p.Reason != "" }), "has held a point"},
		{x.PoolCrowded, "gets no more points"}, {x.TestNode != "", "in a test"},
	} {
		if s.is {
			all = append(all, s.text)
		}
	}
	return cmp.Or(strings.Join(all, ", "), "ok")
}

func testReplicaCommand() *cobra.Command {
	var t v1.TestReplica
	c := &cobra.Command{Use: "test NAME", Short: "start the VM NAME-test on copies of a replica's volumes", Args: cli.Exactly(1)}
	c.Flags().StringVar(&t.Network, "network", "", "connect all NICs to this network, with the source's MAC addresses (default: they are disconnected)")
	end := c.Flags().Bool("end", false, "stop and delete that VM, with its volumes")
	c.Flags().Var((*pointFlag)(&t.Point), "point", "the number of a recovery point, as replica points lists it (default: the newest)")
	c.MarkFlagsMutuallyExclusive("network", "end")
	c.MarkFlagsMutuallyExclusive("point", "end")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if *end {
			return c.Replicas().EndTest(cmd.Context(), args[0])
		}
		return cli.FollowStarted(cmd, c)(c.Replicas().Test(cmd.Context(), args[0], t))
	})
	return c
}

func promoteReplicaCommand() *cobra.Command {
	var p v1.PromoteReplica
	c := cli.Irreversible("$1 becomes a VM, and is no longer synced from its source.", &cobra.Command{Use: "promote NAME", Short: "make a replica a stopped VM, after a last sync of the source's VM, which must be off", Args: cli.Exactly(1)})
	c.Flags().BoolVar(&p.Unplanned, "unplanned", false, "the source is lost: take the replica as it is")
	c.Flags().BoolVar(&p.Force, "force", false, "with --unplanned or --point: also if the source says that the VM is running")
	c.Flags().Var((*pointFlag)(&p.Point), "point", "the number of a recovery point, as replica points lists it; it implies --unplanned")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		return cli.FollowStarted(cmd, c)(c.Replicas().Promote(cmd.Context(), args[0], p))
	})
	return c
}

func reverseReplicaCommand() *cobra.Command {
	var x v1.ReverseReplica
	c := cli.Irreversible("The VM $1 becomes a replica. What it has written since the last common snapshot is lost.", &cobra.Command{Use: "reverse VM", Short: "on the former source: make a stopped VM a replica of the VM that was promoted from it", Args: cli.Exactly(1)})
	change := replicaFlags(c)
	c.Flags().BoolVar(&x.Force, "force", false, "also if the two have no common snapshot: delete this VM with its TPM, and copy all")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if err := change(&x.Settings); err != nil {
			return err
		}
		return cli.Applied(cmd)(c.Replicas().Reverse(cmd.Context(), args[0], x))
	})
	return c
}

// pointFlag is the number of a recovery point. It refuses 0, which a node would take for the newest.
type pointFlag int

func (p *pointFlag) String() string { return strconv.Itoa(int(*p)) }

func (p *pointFlag) Type() string { return "number" }

func (p *pointFlag) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		return fmt.Errorf("found %s, expected the number of a recovery point, as ringoctl replica points lists it", limits.Quote(text))
	}
	*p = pointFlag(n)
	return nil
}

func listPointsCommand() *cobra.Command {
	return &cobra.Command{Use: "points NAME", Short: "list the recovery points of a replica, the newest first", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			all, err := c.Replicas().List(cmd.Context())
			if err != nil {
				return err
			}
			i := slices.IndexFunc(all, func(x v1.Replica) bool { return x.Name == args[0] })
			switch {
			case i < 0:
				return fmt.Errorf("there is no replica %s", args[0])
			case all[i].Age != nil && len(all[i].Points) == 0:
				return fmt.Errorf("the node runs an earlier version of Ringo, which has only the last sync of the replica %s", args[0])
			}
			if n, err := c.Node().Get(cmd.Context()); err == nil && n.CanGoBack {
				cli.Warn(cmd, []string{"a replica keeps only its newest point until ringoctl cluster finalize"})
			}
			points := append([]v1.RecoveryPoint{}, all[i].Points...)
			return cli.Show(cmd, points, func(row func(...any)) {
				row("POINT", "TAKEN (UTC)", "HELD")
				for _, p := range points {
					held := "-"
					if p.Held {
						held = cmp.Or(cli.OneLine(p.Reason), "by an administrator")
					}
					row(p.Number, p.Taken.UTC().Format(time.DateTime), held)
				}
			})
		})}
}

func holdCommand(verb, about string, do func(client.Replicas, context.Context, string, int) error) *cobra.Command {
	return &cobra.Command{Use: verb + " NAME POINT", Short: about, Args: cli.Exactly(2),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var point pointFlag
			if err := point.Set(args[1]); err != nil {
				return err
			}
			return do(c.Replicas(), cmd.Context(), args[0], int(point))
		})}
}
