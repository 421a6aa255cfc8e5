package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"

	"ringo/qemu-tests/apps"
)

type application struct {
	port  string
	start func() error
	// client runs a load, and fails unless all transactions have succeeded.
	client func(l apps.Load, server string) error
}

var applications = map[string]application{
	apps.Postgres: {"5432", startPostgres, func(l apps.Load, server string) error {
		if server != apps.ServerAddress {
			server = "/tmp" // the folder of the socket
		}
		return expect(fmt.Sprintf(`actually processed: %d/`, l.Transactions),
			command(apps.PostgresBin+"pgbench -h %s -n -M prepared -c %d -t %d postgres", server, l.Connections, l.Transactions/l.Connections))
	}},
	apps.Nginx: {"8080", startNginx, func(l apps.Load, server string) error {
		return expect(fmt.Sprintf(`(?s)Length: +%d bytes.*Complete requests: +%d\nFailed requests: +0\n`, pageBytes, l.Transactions),
			command("/usr/bin/ab -q -k -d -S -c %d -n %d http://%s:8080/index.html", l.Connections, l.Transactions, server))
	}},
	apps.Redis: {"6379", startRedis, func(l apps.Load, server string) error {
		return expect(fmt.Sprintf(`%d requests completed`, l.Transactions),
			command("/usr/bin/redis-benchmark -h %s -t set -c %d -n %d", server, l.Connections, l.Transactions))
	}},
}

// nobody is the user ID under which all programs run, because PostgreSQL
// refuses to run as root.
const nobody = 65534

func command(format string, args ...any) *exec.Cmd {
	words := strings.Fields(fmt.Sprintf(format, args...))
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Dir, cmd.Env = "/tmp", []string{"TZ=UTC0"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return cmd
}

// expect runs a command whose output must match a pattern.
func expect(pattern string, cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(pattern).Match(out) {
		return fmt.Errorf("%s: %v: %s", cmd, err, out)
	}
	return nil
}

func serve(cmd *exec.Cmd) error {
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	return cmd.Start()
}

// startPostgres makes a database of scale 1 on ext4. fsync and synchronous_commit are on by default.
// commit=off on the kernel's command line turns the latter off.
func startPostgres() error {
	disk := "/dev/" + os.Getenv("disk")
	if err := retry(func() error { return os.Chown(disk, nobody, nobody) }); err != nil {
		return err
	}
	if err := errors.Join(
		expect("", command("/sbin/mke2fs -q -F -t ext4 -E nodiscard,assume_storage_prezeroed=1,root_owner %s", disk)),
		os.Mkdir("/data", 0o755), syscall.Mount(disk, "/data", "ext4", 0, ""),
		expect("", command(apps.PostgresBin+"initdb --no-sync --no-locale -A trust /data/db")),
		os.WriteFile("/data/db/pg_hba.conf", []byte("local all all trust\nhost all all all trust\n"), 0),
		serve(command(apps.PostgresBin+"postgres -D /data/db -k /tmp -c listen_addresses=0.0.0.0 -c autovacuum=off -c synchronous_commit=%s",
			cmp.Or(os.Getenv("commit"), "on"))),
	); err != nil {
		return err
	}
	defer syscall.Sync()
	return retry(func() error { return expect("", command(apps.PostgresBin+"pgbench -h /tmp -q -i -I dtGvp postgres")) })
}

const (
	pageBytes   = 4096
	nginxConfig = `daemon off; pid /tmp/nginx.pid; events {}
http {
	access_log off; sendfile on; tcp_nopush on; keepalive_requests 1000000;
	client_body_temp_path /tmp; proxy_temp_path /tmp; fastcgi_temp_path /tmp; uwsgi_temp_path /tmp; scgi_temp_path /tmp;
	server { listen 8080; root /tmp; }
}`
)

func startNginx() error {
	return errors.Join(
		os.WriteFile("/tmp/nginx.conf", []byte(nginxConfig), 0o644),
		os.WriteFile("/tmp/index.html", bytes.Repeat([]byte{'x'}, pageBytes), 0o644),
		serve(command("/usr/sbin/nginx -e stderr -c /tmp/nginx.conf")))
}

func startRedis() error {
	return serve(command("/usr/bin/redis-server --protected-mode no --loglevel warning --save 86400 1"))
}
