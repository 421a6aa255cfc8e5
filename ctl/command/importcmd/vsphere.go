package importcmd

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"slices"
	"time"

	"ringo/control/imports/vmsource"
	"ringo/control/imports/vsphere"
	"ringo/ctl/cli"
)

const PasswordVariable = "RINGO_VSPHERE_PASSWORD"

// vsphereOptions are the flags of vm import for a server.
type vsphereOptions struct {
	passwordFile, ca, thumbprint string
	shutdown                     bool
	shutdownTime                 time.Duration
}

// fromVSphere imports the VMs that the addresses name.
func (m *importer) fromVSphere(addresses []string) error {
	var server vsphere.Address
	var patterns []string
	for _, text := range addresses {
		a, err := vsphere.ParseAddress(text)
		if err != nil {
			return fmt.Errorf("%w: %w", cli.ErrUsage, err)
		}
		server.Host, server.User = cmp.Or(server.Host, a.Host), cmp.Or(server.User, a.User)
		if a.Host != server.Host || a.User != "" && a.User != server.User {
			return fmt.Errorf("%w: the addresses must name one server and one user", cli.ErrUsage)
		}
		patterns = append(patterns, a.Pattern)
	}
	config, err := m.login(server)
	if err != nil {
		return err
	} else if m.byNode.direct {
		return m.fromVSphereByNode(*config, patterns)
	}
	session, err := vsphere.Connect(m.cmd.Context(), *config)
	if err != nil {
		return err
	}
	defer session.Close()
	var entries []vsphere.Entry
	var sources []vmsource.Source
	for _, pattern := range patterns {
		found, err := session.Find(m.cmd.Context(), pattern)
		if err != nil {
			return err
		}
		for _, e := range found {
			if !slices.Contains(entries, e) {
				entries, sources = append(entries, e), append(sources, &vmsource.Server{Session: session, Host: server.Host, Entry: e, Shutdown: m.server.shutdown})
			}
		}
	}
	if err := m.checkOneVM(len(sources)); err != nil {
		return err
	}
	return m.importAll(sources)
}

// login collects the credentials and settings for logging in to the server.
func (m *importer) login(server vsphere.Address) (_ *vsphere.Config, err error) {
	config := vsphere.Config{Host: server.Host, User: server.User, Password: os.Getenv(PasswordVariable), Thumbprint: m.server.thumbprint, FindProxy: http.ProxyFromEnvironment}
	if config.User == "" && cli.Asks(m.cmd) {
		config.User, _ = cli.ReadLine(m.cmd, "User at "+server.Host)
	}
	if config.User == "" {
		return nil, fmt.Errorf("%w: name the user, as in vsphere://root@HOST/VM", cli.ErrUsage)
	}
	if m.server.ca != "" {
		ca, err := cli.ReadCertificates(m.cmd, "source-ca", m.server.ca)
		if err != nil {
			return nil, err
		}
		config.CA = []byte(ca)
	}
	if m.server.passwordFile != "" || config.Password == "" {
		if m.server.passwordFile == "" && !cli.IsTerminal(m.cmd.InOrStdin()) {
			return nil, fmt.Errorf("%w: give the password with --password-file, or in $%s", cli.ErrUsage, PasswordVariable)
		}
		if config.Password, err = cli.ReadSecret(m.cmd, cmp.Or(m.server.passwordFile, "-"), cli.OneLine("Password of "+config.User+" at "+server.Host)); err != nil {
			return nil, err
		}
	}
	return &config, nil
}
