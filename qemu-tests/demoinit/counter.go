package main

import (
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
)

// counterPort is where "ringoctl try" expects the counter.
const counterPort = 81

// serveCounter serves a number that is kept only in memory. A new connection
// gets the number as a line, and gets the next number for each byte that it
// sends. It uses raw sockets, because package net would double the size of this
// program.
func serveCounter() error {
	listener, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err == nil {
		err = syscall.Bind(listener, &syscall.SockaddrInet4{Port: counterPort})
	}
	if err == nil {
		err = syscall.Listen(listener, syscall.SOMAXCONN)
	}
	var counter atomic.Uint64
	for err == nil || err == syscall.EINTR || err == syscall.ECONNABORTED {
		var fd int
		if fd, _, err = syscall.Accept4(listener, syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK); err == nil {
			go count(os.NewFile(uintptr(fd), "connection"), &counter)
		}
	}
	return err
}

func count(conn *os.File, counter *atomic.Uint64) {
	defer conn.Close()
	for n := counter.Load(); ; n = counter.Add(1) {
		fmt.Fprintln(conn, n)
		if _, err := conn.Read(make([]byte, 1)); err != nil {
			return
		}
	}
}
