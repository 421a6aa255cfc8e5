package keycmd

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/certfile"
	"ringo/internal/limits"
)

func NewSecret() *cobra.Command {
	var file string
	set := &cobra.Command{
		Use: "set NAME", Aliases: []string{"create"}, Short: "store a secret on all nodes; it can never be read back", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			value, err := cli.ReadSecret(cmd, file, "value of "+args[0])
			if err != nil {
				return err
			}
			return cli.Applied(cmd)(c.Secrets().Set(cmd.Context(), args[0], value))
		}),
	}
	set.Flags().StringVarP(&file, "file", "f", "-", "the file with the value; - is the standard input")
	table := cli.TableOf((*client.Client).Secrets, client.Secrets.List,
		[]any{"NAME", "CHANGED", "BY"}, func(s *v1.Secret) []any { return []any{s.Name, s.Changed.Local().Format(time.DateTime), s.User} })
	return table.Group("secret", "manage the passwords and keys with which the nodes reach other servers", "list the secrets, without their values", set,
		cli.DeleteOf((*client.Client).Secrets, client.Secrets.Delete, "delete a secret that is not in use", "The secret $1 is deleted for good."),
	)
}

func NewCertificate() *cobra.Command {
	table := cli.TableOf((*client.Client).Access, client.Access.Certificates, []any{"NAME", "HOSTS", "EXPIRES", "ISSUER", "ONLY ON"}, func(c *v1.Certificate) []any {
		return []any{c.Name, strings.Join(c.Hosts, ","), c.Expires.Local().Format(time.DateOnly), c.Issuer, c.Node}
	})
	return table.Group("certificate", "install TLS certificates for the web page", "list the cluster's certificates and those of the node that answers; --on shows another node's",
		requestCommand(), installCommand(), cancelRequestCommand(),
		&cobra.Command{Use: "set CHAIN.pem [KEY.pem]", Aliases: []string{"create"}, Short: "add or renew a certificate on all nodes of the cluster", Args: cli.Between(1, 2), RunE: cli.OnNode(setCertificate)},
		cli.Irreversible("The certificate $1 and its private key are deleted from all nodes.", &cobra.Command{Use: "delete NAME", Aliases: []string{"remove"}, Short: "delete a certificate", Args: cli.Exactly(1), RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			done, err := c.Access().RemoveCertificate(cmd.Context(), args[0])
			cli.Warn(cmd, done.Warnings)
			return err
		})}),
	)
}

// readPEM joins files with certificates and keys.
func readPEM(cmd *cobra.Command, files []string) (string, error) {
	var pem strings.Builder
	for _, name := range files {
		text, err := cli.ReadFile(cmd.Context(), name, limits.TextFile)
		if err != nil {
			return "", err
		}
		if plain, err := certfile.Read(text); err == nil { // otherwise the file has a private key, or the node reports its fault
			text = []byte(plain)
		}
		pem.WriteString(string(bundle.ToUTF8(text)) + "\n")
	}
	return pem.String(), nil
}

func setCertificate(cmd *cobra.Command, c *client.Client, files []string) error {
	pem, err := readPEM(cmd, files)
	if err != nil {
		return err
	}
	done, err := c.Access().SetCertificate(cmd.Context(), pem)
	cli.Warn(cmd, done.Warnings)
	return err
}
