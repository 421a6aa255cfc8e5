package main

import (
	"bufio"
	"fmt"
	"net"
	"net/textproto"
	"sync/atomic"
)

// serveHTTP answers each request on port 80 with its number, for as long as the guest runs.
// net/http would double the size of every test guest.
func serveHTTP() error {
	l, err := listenOn("80")
	if err != nil {
		return err
	}
	fmt.Println("RINGO-HTTP-READY")
	var answers atomic.Int64
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go answerHTTP(c, &answers)
	}
}

// answerHTTP waits for a request, which may never come: a client that has timed out can still complete its connection.
func answerHTTP(c net.Conn, answers *atomic.Int64) {
	defer c.Close()
	request := textproto.NewReader(bufio.NewReader(c))
	if _, err := request.ReadLine(); err != nil {
		return
	}
	if _, err := request.ReadMIMEHeader(); err != nil {
		return
	}
	fmt.Fprintf(c, "HTTP/1.0 200 OK\r\n\r\n%d", answers.Add(1))
}
