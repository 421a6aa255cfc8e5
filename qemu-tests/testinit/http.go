package main

import (
	"bufio"
	"fmt"
	"net/textproto"
)

// serveHTTP answers each request on port 80 with its number, for as long as the guest runs.
// net/http would double the size of every test guest.
func serveHTTP() error {
	l, err := listenOn("80")
	if err != nil {
		return err
	}
	fmt.Println("RINGO-HTTP-READY")
	for n := 1; ; n++ {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		request := textproto.NewReader(bufio.NewReader(c))
		if _, err = request.ReadLine(); err == nil {
			_, err = request.ReadMIMEHeader()
		}
		if err == nil {
			_, err = fmt.Fprintf(c, "HTTP/1.0 200 OK\r\n\r\n%d", n)
		}
		c.Close()
		if err != nil {
			return fmt.Errorf("request %d: %w", n, err)
		}
	}
}
