package cases

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/coder/websocket"

	"ringo/network/stack"
	qt "ringo/qemu-tests"
)

// What routerInit configures.
const (
	routerVLAN    = 10
	routerMAC     = "00:00:5e:00:01:07" // of VRRP's router 7
	routerService = "10.10.0.254:7"
)

// routerInit runs keepalived, and a server that sends the router's name and then echoes. It answers
// each line on the console with keepalived's state and the bytes that the NIC has received.
const routerInit = `#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /proc /sys /tmp /run
mount -t proc none /proc
mount -t sysfs none /sys
mount -t devtmpfs none /dev
for module in MODULES; do insmod /$module.ko; done
ip link set eth0 promisc on up
ip link add link eth0 name inside type vlan id 10
ip address add 10.10.0.$HOST/24 dev inside
ip link set inside up
cat >/tmp/keepalived.conf <<END
vrrp_instance gateway {
	interface inside
	virtual_router_id 7
	use_vmac
	priority $PRIORITY
	advert_int 2
	virtual_ipaddress {
		10.10.0.254/24
	}
}
END
/usr/sbin/keepalived --dont-fork --log-console --no-syslog --vrrp --use-file /tmp/keepalived.conf 2>&1 | tee /tmp/log &
nc -ll -p 7 -e sh -c "echo $NAME; exec cat" &
echo RINGO-ROUTER ready
while read -r question; do
	state=$(sed -n 's/.*[Ee]ntering \([A-Z]*\) [Ss][Tt].*/\1/p' /tmp/log | tail -n 1)
	echo "RINGO-ROUTER $question ${state:-INIT} $(cat /sys/class/net/eth0/statistics/rx_bytes) bytes"
done
`

// routerInitramfs has Debian's keepalived with this machine's libraries, and the drivers of both NIC models.
func routerInitramfs() qt.Source {
	files := map[string]qt.Source{"bin/busybox": system("bin/busybox"), "usr/sbin/keepalived": {Build: "cache/keepalived/usr/sbin/keepalived"}}
	names := addModules(files, append(virtioNetModules(), e1000eModule,
		"drivers/net/macvlan", "net/llc/llc", "net/802/stp", "net/802/garp", "net/802/mrp", "net/8021q/8021q")...)
	files["init"] = qt.Text(strings.Replace(routerInit, "MODULES", names, 1))
	return qt.Source{Medium: &qt.Medium{Files: files, Script: `cd files; chmod +x init bin/busybox usr/sbin/keepalived
cp --dereference --parents $(ldd usr/sbin/keepalived | grep -o '/[^ ]*') .
find . -exec touch -d @0 {} + # a migration needs the same bytes on both nodes
find . | sort | cpio --quiet --reproducible -o -H newc -R 0:0 >../image`}}
}

// status asks the guest on its console.
func (r *router) status(ctx context.Context) (state string, received int, err error) {
	c, err := r.node.Console(ctx, r.name, 0, false)
	if err != nil {
		return "", 0, err
	}
	defer c.CloseNow()
	r.asked++
	if err := c.Write(ctx, websocket.MessageBinary, fmt.Appendf(nil, "%d\r", r.asked)); err != nil {
		return "", 0, err
	}
	answer := regexp.MustCompile(fmt.Sprintf(`RINGO-ROUTER %d (\w+) (\d+) bytes`, r.asked))
	for seen := []byte{}; ; {
		kind, data, err := c.Read(ctx)
		if err != nil {
			return "", 0, fmt.Errorf("%s does not answer: %w; its output: %q", r.name, err, seen)
		}
		if kind == websocket.MessageBinary {
			seen = append(seen, data...)
		}
		if m := answer.FindStringSubmatch(string(seen)); m != nil {
			received, err = strconv.Atoi(m[2])
			return m[1], received, err
		}
	}
}

// routerClient is a host outside the nodes that uses the routers' virtual address.
type routerClient struct {
	host *stack.Stack
	conn net.Conn // that reaches has made last
}

func (c *routerClient) close() {
	if c.conn != nil {
		_ = c.conn.Close()
	}
}

// reaches connects until a router answers, and keeps that connection.
func (c *routerClient) reaches(r *router) func(context.Context) error {
	return func(ctx context.Context) error { return retry(ctx, func() error { return c.connect(ctx, r.name) }) }
}

func (c *routerClient) connect(ctx context.Context, want string) (err error) {
	const timeout = 5 * time.Second
	c.close()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if c.conn, err = c.host.Dial(ctx, "tcp", routerService); err != nil {
		return err
	}
	_ = c.conn.SetDeadline(time.Now().Add(timeout))
	var name string
	if _, err = fmt.Fscanln(c.conn, &name); err == nil && name != want {
		err = fmt.Errorf("%s answers, not %s", name, want)
	}
	return err
}

// echoBytes is how much echoes sends.
const echoBytes = 128 << 10

// echoes checks that the connection still works.
func (c *routerClient) echoes(ctx context.Context) error {
	deadline, _ := ctx.Deadline()
	_ = c.conn.SetDeadline(deadline)
	const block = 4096
	for i := range echoBytes / block {
		sent, got := bytes.Repeat([]byte{byte(i)}, block), make([]byte, block)
		if _, err := c.conn.Write(sent); err != nil {
			return err
		}
		if _, err := io.ReadFull(c.conn, got); err != nil {
			return err
		}
		if !bytes.Equal(sent, got) {
			return fmt.Errorf("block %d has come back changed", i)
		}
	}
	return nil
}
