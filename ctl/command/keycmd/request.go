package keycmd

import (
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func requestCommand() *cobra.Command {
	var n v1.NewCertificateRequest
	c := &cobra.Command{
		Use: "request [HOST...]", Short: "have the node make a key that never leaves it, and print a certificate request for your CA",
		Long: "HOST is a name or an address by which browsers reach the node. Without any, it prints the pending request again.",
	}
	f := c.Flags()
	f.StringVar(&n.Organization, "organization", "", "the subject's organization")
	f.StringVar(&n.Unit, "unit", "", "the subject's organizational unit")
	f.StringVar(&n.Locality, "locality", "", "the subject's town")
	f.StringVar(&n.Province, "province", "", "the subject's state or province")
	f.StringVar(&n.Country, "country", "", "the subject's country, in two letters")
	f.StringVar(&n.Key, "key", v1.KeyECDSA, "ecdsa for the curve P-256, or rsa for 3072 bits")
	f.BoolVar(&n.Replace, "replace", false, "discard a pending request and its key")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, hosts []string) (err error) {
		var r v1.CertificateRequest
		switch {
		case len(hosts) > 0:
			n.Hosts = hosts
			r, err = c.Access().RequestCertificate(cmd.Context(), n)
		case !reflect.DeepEqual(n, v1.NewCertificateRequest{Key: v1.KeyECDSA}):
			return fmt.Errorf("%w: a new request needs a HOST", cli.ErrUsage)
		default:
			r, err = c.Access().CertificateRequest(cmd.Context())
		}
		if err != nil {
			return err
		}
		if cli.Structured(cmd) {
			return cli.Show(cmd, r, nil)
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "have your CA sign this, and then run: ringoctl --on %s certificate install CHAIN.pem\n", cli.OneLine(r.Node))
		_, err = io.WriteString(cmd.OutOrStdout(), r.PEM)
		return err
	})
	return c
}

func installCommand() *cobra.Command {
	return &cobra.Command{
		Use: "install CHAIN.pem...", Short: "install the certificate that answers the node's pending request", Args: cli.Between(1, 8),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, files []string) error {
			pem, err := readPEM(cmd, files)
			if err != nil {
				return err
			}
			x, err := c.Access().InstallCertificate(cmd.Context(), pem)
			if err != nil {
				return err
			}
			return cli.Say(cmd, "node %s serves the certificate for %s until %s", x.Node, x.Name, x.Expires.Local().Format(time.DateOnly))
		}),
	}
}

func cancelRequestCommand() *cobra.Command {
	return cli.Irreversible("The key of the pending request is deleted, so its certificate cannot be installed.", &cobra.Command{
		Use: "cancel-request", Short: "discard the node's pending request and its key", Args: cli.Exactly(0),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			return c.Access().CancelCertificateRequest(cmd.Context())
		}),
	})
}
