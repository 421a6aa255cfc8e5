package keycmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// NewACME returns ringoctl acme.
func NewACME() *cobra.Command {
	var challenge string
	order := &cobra.Command{
		Use: "order [HOST...]", Short: "get a certificate for a node's DNS names, which the node then renews", Args: cli.Between(0, 16),
		Long: "Gets a certificate for the DNS names by which the CA reaches this node; --on chooses another.\n" +
			"Without names it renews the last one now. ringoctl certificate delete ends the renewals.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, names []string) error {
			if challenge != "" && challenge != "tls-alpn-01" && challenge != "http-01" {
				return fmt.Errorf("%w: --challenge: found %q, expected tls-alpn-01 or http-01", cli.ErrUsage, challenge)
			}
			return cli.FollowStarted(cmd, c)(c.ACME().Order(cmd.Context(), v1.ACMEOrder{Names: names, Challenge: challenge}))
		}),
	}
	order.Flags().StringVar(&challenge, "challenge", "", "tls-alpn-01 at port 443, or http-01 at port 80 (default: as in the last order, else tls-alpn-01)")
	return cli.Group("acme", "get the web page's certificate from Let's Encrypt or another ACME server", registerCommand(), order,
		&cobra.Command{Use: "show", Short: "show the account, and the certificate that the node renews", Args: cli.Exactly(0), RunE: cli.OnNode(showACME)},
		cli.Irreversible("The ACME account is deactivated, and no certificate is renewed any more.", &cobra.Command{
			Use: "unregister", Short: "deactivate the account, which ends all renewals", Args: cli.Exactly(0),
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
				return cli.Applied(cmd)(c.ACME().Unregister(cmd.Context()))
			}),
		}))
}

func registerCommand() *cobra.Command {
	var a v1.NewACMEAccount
	var caFile, keyFile string
	c := &cobra.Command{
		Use: "register URL", Short: "create or replace the account of all nodes", Args: cli.Exactly(1),
		Long: "Creates or replaces the account of all nodes. URL is the CA's directory; that of Let's Encrypt is\n" +
			"https://acme-v02.api.letsencrypt.org/directory",
	}
	f := c.Flags()
	f.StringVar(&a.Email, "email", "", "the address for notices from the CA")
	f.BoolVar(&a.AcceptTerms, "accept-terms", false, "agree to the CA's terms of service; the refusal without it has their URL")
	f.StringVar(&caFile, "ca", "", "the file with the certificates that verify a private CA's server")
	f.StringVar(&a.Proxy, "proxy", "", "reach the CA through this proxy: http://HOST:PORT")
	f.StringVar(&a.EABKeyID, "eab-key-id", "", "the key ID for external account binding")
	f.StringVar(&keyFile, "eab-key-file", "-", "the file with its HMAC key; - is the standard input")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		a.Directory = args[0]
		if caFile != "" {
			a.CA, err = cli.ReadCertificates(cmd, "ca", caFile)
		}
		if err == nil && (a.EABKeyID != "" || f.Changed("eab-key-file")) {
			a.EABKey, err = cli.ReadSecret(cmd, keyFile, "HMAC key")
		}
		if err == nil {
			err = cli.Applied(cmd)(c.ACME().Register(cmd.Context(), a))
		}
		if err != nil {
			return cli.Explain(err, func(p v1.Problem) string {
				if f.Lookup(p.Field) != nil {
					return "--" + p.Field
				}
				return p.Field
			})
		}
		return cli.Say(cmd, "registered; each node gets its certificate by: ringoctl acme order HOST")
	})
	return c
}

func showACME(cmd *cobra.Command, c *client.Client, _ []string) error {
	x, err := c.ACME().Get(cmd.Context())
	if err != nil {
		return err
	}
	return cli.Show(cmd, x, func(row func(...any)) {
		if a := x.Account; a == nil {
			row("account", "none")
		} else {
			row("directory", a.Directory)
			row("account", a.URL)
			row("email", a.Email)
		}
		if o := x.Certificate; o != nil {
			row("names", cli.Commas(o.Names))
			row("challenge", o.Challenge)
			row("expires", o.Expires.Local().Format(time.DateTime))
			row("next renewal", o.Renews.Local().Format(time.DateTime))
			if o.Failure != "" {
				row("problem", o.Failure)
			}
		}
	})
}
