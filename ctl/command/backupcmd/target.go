package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/backup/repository"
	"ringo/control/backup/target"
	"ringo/ctl/cli"
)

var targets = cli.TableOf((*client.Client).Backups, client.Backups.Targets, []any{"NAME", "URL", "LOCK", "SECRET", "KEY"},
	func(t *v1.BackupTarget) []any { return []any{t.Name, t.URL, t.Lock, t.Secret, t.Key} })

func backupTargetCommands() *cobra.Command {
	create, set := putTargetCommands()
	return targets.Group("target", "manage the S3 buckets, SFTP directories and shares to which the nodes back up", "list the targets", create, set,
		cli.Irreversible("The target $1 is deleted, with the credentials and the recovery key that the nodes have for it.", &cobra.Command{
			Use: "delete NAME", Aliases: []string{"remove"}, Short: "delete a target that no job uses; its backups stay", Args: cli.Exactly(1),
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				old, err := findTarget(cmd.Context(), c, args[0])
				if err == nil {
					err = cli.Applied(cmd)(c.Backups().DeleteTarget(cmd.Context(), args[0]))
				}
				if err == nil {
					deleteTargetSecrets(cmd.Context(), c, old)
				}
				return err
			}),
		}))
}

// targetOptions holds the flags of backup target create.
type targetOptions struct {
	v1.BackupTarget
	keyFile, credentialsFile, caFile string
	lockDays                         uint16
}

func putTargetCommands() (create, set *cobra.Command) {
	var o targetOptions
	c := &cobra.Command{
		Use: "create NAME URL", Args: cli.Exactly(2), RunE: cli.OnNode(o.run),
		Short: "check a target, and define it on all nodes",
		Long: "Asks for the credentials: ACCESS-KEY:SECRET-KEY for S3, a password or a private key for SFTP, the password\n" +
			"of an SMB user. A target that has backups needs the recovery key with which it was first added.",
	}
	f := c.Flags()
	f.StringVar(&o.keyFile, "key-file", "", "the file with the recovery key; it is made if it does not exist")
	f.StringVar(&o.credentialsFile, "secret-file", "", "the file with the credentials; - is the standard input")
	f.StringVar(&o.Region, "region", "", "the region of the S3 bucket")
	f.Uint16Var(&o.lockDays, "lock-days", 0, "lock each backup in the S3 bucket against deletion for this many days")
	f.StringVar(&o.caFile, "ca-file", "", "the file with the CA certificates of the S3 server (default: the public CAs)")
	f.StringVar(&o.HostKey, "host-key", "", "the public key or the fingerprint of the SFTP server")
	f.StringVar(&o.Proxy, "proxy", "", "connect through the proxy http://HOST:PORT")
	both := targets.CreateAndSet(c, func(_ *cobra.Command, _ *client.Client, old *v1.BackupTarget) error {
		o.BackupTarget = *old
		if f.Changed("lock-days") {
			o.Lock = ""
		}
		if f.Changed("ca-file") {
			o.CA = ""
		}
		return nil
	})
	both[1].Use, both[1].Args = "set NAME [URL]", cli.Between(1, 2)
	return both[0], both[1]
}

// run stores new secrets under new names, so that a refused change leaves a working target as it is.
func (o *targetOptions) run(cmd *cobra.Command, c *client.Client, args []string) error {
	ctx, t := cmd.Context(), o.BackupTarget
	t.Name, t.URL = args[0], cmp.Or(append(args, "")[1], t.URL)
	if o.lockDays > 0 {
		t.Lock = fmt.Sprint(o.lockDays, "d")
	}
	if err := (target.Config{URL: t.URL}).Check(); err != nil {
		return fmt.Errorf("%w: %w", cli.ErrUsage, err)
	}
	old, err := findTarget(ctx, c, t.Name)
	if err != nil {
		return err
	}
	if old.Key == "" && o.keyFile == "" {
		return fmt.Errorf("%w: --key-file FILE is needed; the file is made if it does not exist", cli.ErrUsage)
	}
	if o.caFile != "" {
		if t.CA, err = cli.ReadCertificates(cmd, "ca-file", o.caFile); err != nil {
			return err
		}
	}
	var credentials, key string
	present := old.Secret
	if !target.NeedsSecret(t.URL) {
		present = ""
		if o.credentialsFile != "" {
			return errNoSecret
		}
	} else if o.credentialsFile != "" || old.Secret == "" {
		if o.credentialsFile == "" {
			credentials, err = cli.ReadSecret(cmd, "-", credentialsPrompt(t.URL))
		} else {
			credentials, err = secretFrom(cmd, "secret-file", o.credentialsFile, "", credentialsPrompt(t.URL))
		}
		if err != nil {
			return err
		}
		if credentials == "" {
			return fmt.Errorf("%w: the credentials are empty; expected %s", cli.ErrUsage, credentialsPrompt(t.URL))
		}
	}
	if o.keyFile != "" {
		if key, err = readOrMakeKey(cmd, o.keyFile); err != nil {
			return err
		}
	}
	defer deleteTargetSecrets(ctx, c, old)
	defer func() { deleteTargetSecrets(ctx, c, t) }()
	if t.Secret, err = storeTargetSecret(cmd, c, t.Name, "credentials", credentials, present); err != nil {
		return err
	}
	if t.Key, err = storeTargetSecret(cmd, c, t.Name, "key", key, old.Key); err != nil {
		return err
	}
	return cli.Applied(cmd)(c.Backups().PutTarget(ctx, t.Name, t))
}

func credentialsPrompt(url string) string {
	if strings.HasPrefix(url, "sftp:") || target.IsShare(url) {
		return "the password"
	}
	return "ACCESS-KEY:SECRET-KEY"
}

// findTarget returns the zero value if there is no target of that name.
func findTarget(ctx context.Context, c *client.Client, name string) (t v1.BackupTarget, err error) {
	all, err := c.Backups().Targets(ctx)
	if i := slices.IndexFunc(all, func(t v1.BackupTarget) bool { return t.Name == name }); i >= 0 {
		t = all[i]
	}
	return t, err
}

// readOrMakeKey returns the recovery key in a file, which it makes if there is none.
func readOrMakeKey(cmd *cobra.Command, file string) (string, error) {
	if repository.CheckKey(file) == nil {
		return "", fmt.Errorf("%w: --key-file takes the name of a file, not the key", cli.ErrUsage)
	}
	if _, err := os.Lstat(file); file != "-" && errors.Is(err, fs.ErrNotExist) {
		if err := writeRecoveryKey(cmd, file); err != nil {
			return "", err
		}
	}
	key, err := secretFrom(cmd, "key-file", file, "", "")
	if err == nil {
		if err = repository.CheckKey(key); err != nil {
			err = fmt.Errorf("%s: %w", file, err)
		}
	}
	return key, err
}

// targetSecretPrefix begins the names of the secrets that ringoctl and the page make for a target.
func targetSecretPrefix(target string) string { return fmt.Sprintf("backup-%.36s-", target) }

// storeTargetSecret stores a value under a free name, and returns that. Without a value it returns the present name.
func storeTargetSecret(cmd *cobra.Command, c *client.Client, target, kind, value, present string) (string, error) {
	if value == "" {
		return present, nil
	}
	all, err := c.Secrets().List(cmd.Context())
	if err != nil {
		return "", err
	}
	name := targetSecretPrefix(target) + kind
	for n := 2; slices.ContainsFunc(all, func(s v1.Secret) bool { return s.Name == name }); n++ {
		name = fmt.Sprintf("%s%s-%d", targetSecretPrefix(target), kind, n)
	}
	return name, cli.Applied(cmd)(c.Secrets().Set(cmd.Context(), name, value))
}

// deleteTargetSecrets deletes the secrets that were made for a definition, unless a target uses them.
func deleteTargetSecrets(ctx context.Context, c *client.Client, t v1.BackupTarget) {
	if ctx.Err() != nil { // the node may still define the target
		return
	}
	all, err := c.Backups().Targets(ctx)
	for _, name := range []string{t.Secret, t.Key} {
		used := slices.ContainsFunc(all, func(x v1.BackupTarget) bool { return x.Secret == name || x.Key == name })
		if err == nil && !used && strings.HasPrefix(name, targetSecretPrefix(t.Name)) {
			_, _ = c.Secrets().Delete(ctx, name) // one that stays does no harm
		}
	}
}
