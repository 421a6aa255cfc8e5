package volumecmd

import (
	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func fetchCommand() *cobra.Command {
	var q v1.Fetch
	var format imageFormat
	var caFile string
	c := format.flag(&cobra.Command{
		Use: "fetch URL POOL/NAME", Args: cli.Exactly(2),
		Short: "have the node download a disk image or an ISO as a volume",
		Long: "URL is http://, https://, or a file as share:SHARE/PATH, in any format that volume upload takes.\n" +
			"After an interruption the same command continues, within an hour.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			q.URL, q.Volume, q.Format = args[0], args[1], format.asked()
			if caFile != "" {
				if q.CA, err = cli.ReadCertificates(cmd, "ca-file", caFile); err != nil {
					return err
				}
			}
			if err := cli.Await(cmd, c)(c.Volumes().Fetch(cmd.Context(), q)); err != nil {
				return cli.Explain(cli.NeedsUpdate(err), func(p v1.Problem) string {
					return map[string]string{"url": "URL", "volume": "POOL/NAME", "checksum": "--checksum", "proxy": "--proxy", "ca": "--ca-file"}[p.Field]
				})
			}
			return cli.Say(cmd, "%s", q.Volume)
		}),
	})
	f := c.Flags()
	f.StringVar(&q.Checksum, "checksum", "", "the SHA-256 or SHA-512 of the file; if it differs, no volume is made")
	f.StringVar(&q.Proxy, "proxy", "", "connect through the proxy http://HOST:PORT")
	f.StringVar(&caFile, "ca-file", "", "the file with the CA certificates of the server (default: the public CAs)")
	return c
}
