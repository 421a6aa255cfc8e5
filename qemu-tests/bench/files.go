package main

import (
	"context"
	"io"

	"ringo/api/v1"
	qemutests "ringo/qemu-tests"
)

const (
	rowFirstListing = "files-first-listing"
	rowOneFile      = "files-read-for-one-file"
)

// files measures what it takes to get one small file out of a backup, whose disk of 100 GiB is one of two with seven file
// systems.
func (l *lab) files(ctx context.Context) []Row {
	server, err := startSFTP()
	if err != nil {
		return failed(err, rowFirstListing, rowOneFile)
	}
	defer server.close()
	var seconds float64
	var read int64
	s := qemutests.FileSystemsCase("bench-files", func(ctx context.Context, n *qemutests.Managed) (err error) {
		if err := n.DefineFileGuest(ctx); err != nil {
			return err
		}
		if err := n.BackUpFileGuest(ctx, v1.BackupTarget{Name: "sftp", URL: server.url(), HostKey: server.hostKey}, server.password); err != nil {
			return err
		}
		before := server.sent.Load()
		seconds, err = getOneFile(ctx, n)
		read = server.sent.Load() - before
		return err
	})
	s.RealIdle = true
	if _, err := l.run(ctx, s); err != nil {
		return failed(err, rowFirstListing, rowOneFile)
	}
	return []Row{newRow(rowFirstListing, unitMillis, 1000*seconds), newRow(rowOneFile, unitMiB, float64(read)/(1<<20))}
}

// getOneFile returns how long the node has taken for the first listing, by its own clock.
func getOneFile(ctx context.Context, n *qemutests.Managed) (seconds float64, _ error) {
	before, err := n.Node().Get(ctx)
	if err != nil {
		return 0, err
	}
	files, top, err := n.FirstListing(ctx, v1.FileSource{VM: qemutests.FileGuest}, "/etc/nginx")
	if err != nil {
		return 0, err
	}
	after, err := n.Node().Get(ctx)
	if err != nil {
		return 0, err
	}
	content, err := files.Open(ctx, "/etc/nginx/"+top.Entries[0].Name, v1.FileFormatRaw)
	if err != nil {
		return 0, err
	}
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return after.Uptime - before.Uptime, err
}
