package alertcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func New() *cobra.Command {
	silences := cli.TableOf((*client.Client).Alerts, client.Alerts.Silences,
		[]any{"ID", "KIND", "OBJECT", "NODE", "UNTIL", "BY", "COMMENT"}, func(s *v1.Silence) []any {
			return []any{s.ID, cmp.Or(s.Kind, "*"), cmp.Or(s.Object, "*"), cmp.Or(s.Node, "*"), s.Until.Local().Format(time.DateTime), s.User, s.Comment}
		})
	receivers := cli.TableOf((*client.Client).Alerts, client.Alerts.Receivers,
		[]any{"NAME", "TYPE", "TARGET", "SEVERITY", "QUEUED", "PROBLEM"},
		func(x *v1.ReceiverStatus) []any { return []any{x.Name, x.Type, x.Target, x.Least, x.Queued, x.Problem} })
	end := func(use string) *cobra.Command {
		return &cobra.Command{Use: use, Short: "end a silence", Args: cli.Exactly(1), RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.Applied(cmd)(c.Alerts().EndSilence(cmd.Context(), args[0]))
		})}
	}
	silence := silenceCommand("silence") // without a subcommand, it runs create
	silence.AddCommand(silenceCommand("create"), silences.List("list", "list the silences that are in force"), silences.Show("show ID", "show one silence"), end("delete ID"))
	oldList, oldDelete := silences.List("silences", "the same as alert silence list"), end("unsilence ID")
	oldList.Hidden, oldDelete.Hidden = true, true
	return cli.Complete(cli.Group("alert", "list, acknowledge and silence alerts, and send them by mail and webhook", silence, oldList, oldDelete, ruleCommands(),
		acknowledgeCommand(), unacknowledgeCommand(),
		&cobra.Command{Use: "list", Short: "list the open alerts", Args: cli.Exactly(0), RunE: cli.OnNode(listAlerts)},
		&cobra.Command{Use: "history", Short: "list the recent events of alerts, the newest first", Args: cli.Exactly(0), RunE: cli.OnNode(alertHistory)},
		&cobra.Command{Use: "test [RECEIVER...]", Short: "send a test message from this node; by default to all receivers", RunE: cli.OnNode(testReceivers)},
		receivers.Group("receiver", "manage the mail addresses and webhooks that get alerts", "list the receivers", append(putReceiverCommands(receivers),
			cli.DeleteOf((*client.Client).Alerts, client.Alerts.DeleteReceiver, "delete a receiver", "The receiver $1 is deleted, and gets no more alerts."))...),
	), cli.Names{"ID": silences.Names, "ALERT": openIDs, "RECEIVER": receivers.Names})
}

func severityOf(a v1.Alert) string {
	text := a.Severity
	if a.Silenced {
		text += " (silenced)"
	}
	if a.Unconfirmed {
		text += " (awaiting confirmation)"
	}
	if a.Ended {
		text += " (ended)"
	}
	return text
}

func listAlerts(cmd *cobra.Command, c *client.Client, _ []string) error {
	all, err := c.Alerts().List(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Show(cmd, all.Open, func(row func(...any)) {
		row("SEVERITY", "KIND", "OBJECT", "NODE", "SINCE", "PROBLEM", "ID", "ACKNOWLEDGED")
		for _, a := range all.Open {
			row(severityOf(a), a.Kind, a.Object, a.Node, a.Since.Local().Format(time.DateTime), a.Text, a.ID, acknowledgementOf(a))
		}
	})
}

func alertHistory(cmd *cobra.Command, c *client.Client, _ []string) error {
	all, err := c.Alerts().List(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Show(cmd, all.History, func(row func(...any)) {
		row("TIME", "EVENT", "SEVERITY", "KIND", "OBJECT", "NODE", "PROBLEM")
		for _, e := range all.History {
			row(e.Time.Local().Format(time.DateTime), e.Event, severityOf(e.Alert), e.Kind, e.Object, e.Node, e.Text)
		}
	})
}

func testReceivers(cmd *cobra.Command, c *client.Client, names []string) (failed error) {
	if len(names) == 0 {
		all, err := c.Alerts().Receivers(cmd.Context())
		if err != nil {
			return err
		}
		for _, x := range all {
			names = append(names, x.Name)
		}
	}
	if len(names) == 0 {
		return errors.New("there is no receiver; add one with ringoctl alert receiver create")
	}
	for _, name := range names {
		if err := c.Alerts().Test(cmd.Context(), name); err != nil {
			failed = errors.Join(failed, err)
		} else {
			fmt.Fprintf(cmd.OutOrStdout(), "%s: delivered\n", name)
		}
	}
	return failed
}

func silenceCommand(use string) *cobra.Command {
	var s v1.NewSilence
	var length string
	var all bool
	silence := &cobra.Command{
		Use: use, Short: "keep alerts from the receivers for a time", Args: cli.Exactly(0),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if all == (s.Kind+s.Object+s.Node != "") {
				return errors.New("give some of --kind, --object and --of-node, or else --all")
			}
			d, err := time.ParseDuration(length)
			if days, wrong := strconv.ParseUint(strings.TrimSuffix(length, "d"), 10, 16); wrong == nil && strings.HasSuffix(length, "d") {
				d, err = time.Duration(days)*24*time.Hour, nil
			}
			if err != nil {
				return fmt.Errorf("--for: found %q, expected a time such as 30m, 4h or 7d", length)
			}
			s.For = int(d / time.Second)
			done, err := c.Alerts().Silence(cmd.Context(), s)
			if err != nil {
				return err
			}
			cli.Warn(cmd, done.Warnings)
			return cli.Show(cmd, done.Silence, func(row func(...any)) {
				row("silence", done.ID)
				row("until", done.Until.Local().Format(time.DateTime))
			})
		}),
	}
	f := silence.Flags()
	f.StringVar(&s.Kind, "kind", "", "only alerts of this kind")
	f.StringVar(&s.Object, "object", "", `only those of this object, such as "vm web"; a * at the end matches any rest`)
	f.StringVar(&s.Node, "of-node", "", "only those of this node")
	f.BoolVar(&all, "all", false, "all alerts")
	f.StringVar(&length, "for", "2h", "how long, such as 30m or 7d")
	f.StringVar(&s.Comment, "comment", "", "why")
	return silence
}

func putReceiverCommands(table *cli.Table[v1.ReceiverStatus]) []*cobra.Command {
	var x v1.Receiver
	var ca string
	add := &cobra.Command{
		Use: "create NAME", Short: "create a receiver on all nodes", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if ca != "" {
				var err error
				if x.CA, err = cli.ReadCertificates(cmd, "ca", ca); err != nil {
					return err
				}
			}
			return cli.Applied(cmd)(c.Alerts().SetReceiver(cmd.Context(), args[0], x))
		}),
	}
	f := add.Flags()
	f.StringVar(&x.Mail, "mail", "", "send mail by the SMTP server at `HOST[:PORT]`")
	f.StringVar(&x.TLS, "tls", "", "starttls, implicit or none; by default starttls, and implicit on port 465")
	f.StringVar(&x.From, "from", "", "the sender's address")
	f.StringSliceVar(&x.To, "to", nil, "the recipients' addresses")
	f.StringVar(&x.User, "login", "", "the user on the SMTP server, whose password is in --secret")
	f.StringVar(&x.TokenURL, "token-url", "", "log in by XOAUTH2, with a token from this `URL`; --secret is then the client's")
	f.StringVar(&x.Client, "client", "", "the `ID` of the OAuth client")
	f.StringVar(&x.Scope, "scope", "", "the OAuth scope")
	f.StringVar(&x.Webhook, "webhook", "", "post JSON to this `URL`, in which {{secret}} stands for the secret")
	f.StringVar(&x.Template, "template", "", "the webhook's `JSON`, with {{title}}, {{text}}, {{severity}}, {{source}} or {{secret}} in its strings; with {{id}}, {{event}}, {{action}}, {{kind}} or {{object}}, each event is a message")
	f.StringVar(&x.Heartbeat, "heartbeat", "", "get this `URL` regularly while the cluster has quorum")
	f.StringVar(&x.Every, "every", "", "the heartbeat's interval; by default 1m")
	f.StringVar(&x.Severity, "severity", "", "the least that it gets: warning, which is the default, or critical")
	f.StringVar(&x.Secret, "secret", "", "the `NAME` of the secret with the password, the URL or a bearer token")
	f.StringVar(&ca, "ca", "", "the `FILE` with the server's CA, if that is no public one")
	f.StringVar(&x.Proxy, "proxy", "", "http://HOST:PORT of a proxy that takes CONNECT")
	return table.CreateAndSet(add, func(cmd *cobra.Command, c *client.Client, old *v1.ReceiverStatus) (err error) {
		x, err = c.Alerts().Receiver(cmd.Context(), old.Name)
		if f.Changed("ca") {
			x.CA = ""
		}
		return err
	})
}
