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
	rowFilesMemory  = "files-helper-memory"
)

// files measures what it takes to get one small file out of a backup, whose disk of 100 GiB is one of two with seven file
// systems.
func (l *lab) files(ctx context.Context) []Row {
	server, err := startSFTP()
	if err != nil {
		return failed(err, rowFirstListing, rowOneFile, rowFilesMemory)
	}
	defer server.close()
	var before, after v1.Node
	var read int64
	s := qemutests.FileSystemsCase("bench-files", func(ctx context.Context, n *qemutests.Managed) (err error) {
		if err := n.DefineFileGuest(ctx); err != nil {
			return err
		}
		if err := n.BackUpFileGuest(ctx, v1.BackupTarget{Name: "sftp", URL: server.url(), HostKey: server.hostKey}, server.password); err != nil {
			return err
		}
		sent := server.sent.Load()
		before, after, err = getOneFile(ctx, n)
		read = server.sent.Load() - sent
		return err
	})
	s.RealIdle = true
	if _, err := l.run(ctx, s); err != nil {
		return failed(err, rowFirstListing, rowOneFile, rowFilesMemory)
	}
	return []Row{
		newRow(rowFirstListing, unitMillis, 1000*(after.Uptime-before.Uptime)),
		newRow(rowOneFile, unitMiB, float64(read)/(1<<20)),
		newRow(rowFilesMemory, unitMiB, (chargedMemory(after)-chargedMemory(before))/(1<<20)),
	}
}

// chargedMemory returns what a node has reserved for VMs, and what the accounts of its own heap have taken.
func chargedMemory(n v1.Node) float64 {
	heap := n.HostMemory
	return float64(n.Memory.Total - n.Memory.Free - heap.Borrowed + heap.Used - heap.Other)
}

// getOneFile returns the node's state before and after the first listing.
func getOneFile(ctx context.Context, n *qemutests.Managed) (before, after v1.Node, err error) {
	if before, err = n.Node().Get(ctx); err != nil {
		return before, after, err
	}
	files, top, err := n.FirstListing(ctx, v1.FileSource{VM: qemutests.FileGuest}, "/etc/nginx")
	if err != nil {
		return before, after, err
	}
	if after, err = n.Node().Get(ctx); err != nil {
		return before, after, err
	}
	content, err := files.Open(ctx, "/etc/nginx/"+top.Entries[0].Name, v1.FileFormatRaw)
	if err != nil {
		return before, after, err
	}
	defer content.Close()
	_, err = io.Copy(io.Discard, content)
	return before, after, err
}
