package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/certfile"
	"ringo/internal/limits"
)

func (r *remote) certificateCommands() *cobra.Command {
	return group("certificate", "give browsers a TLS certificate of your own",
		listOf(r, (*client.Client).Access, client.Access.Certificates, "list the certificates", []any{"NAME", "HOSTS", "EXPIRES", "ISSUER"}, func(c *v1.Certificate) []any {
			return []any{c.Name, strings.Join(c.Hosts, ","), c.Expires.Local().Format(time.DateOnly), c.Issuer}
		}),
		&cobra.Command{Use: "set CHAIN.pem [KEY.pem]", Short: "add or renew a certificate on all nodes of the cluster", Args: atMost(1, 2), RunE: r.on(setCertificate)},
		&cobra.Command{Use: "remove NAME", Short: "remove a certificate", Args: exactly(1), RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			done, err := c.Access().RemoveCertificate(cmd.Context(), args[0])
			warn(cmd, done.Warnings)
			return err
		})},
	)
}

func setCertificate(cmd *cobra.Command, c *client.Client, files []string) error {
	var pem strings.Builder
	for _, name := range files {
		text, err := readFile(cmd.Context(), name, limits.TextFile)
		if err != nil {
			return err
		}
		if plain, err := certfile.Read(text); err == nil { // else it has the key, or the node says what is wrong
			text = []byte(plain)
		}
		pem.WriteString(string(bundle.ToUTF8(text)) + "\n")
	}
	done, err := c.Access().SetCertificate(cmd.Context(), pem.String())
	warn(cmd, done.Warnings)
	return err
}
