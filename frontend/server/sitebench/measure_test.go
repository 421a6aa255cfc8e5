package sitebench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/frontend/server/servertest"
	"ringo/hv"
	"ringo/testkit/cputime"
)

// cost is what some work takes of the whole process: all nodes, the SANs and the clients.
type cost struct {
	cpu       time.Duration
	allocated uint64 // bytes; unlike CPU time, that nearly repeats
}

func costOf(f func()) (c cost) {
	var before, after runtime.MemStats
	runtime.GC() // else the garbage of earlier work would be charged
	runtime.ReadMemStats(&before)
	c.cpu = cputime.Of(f)
	runtime.ReadMemStats(&after)
	c.allocated = after.TotalAlloc - before.TotalAlloc
	return c
}

// idleMinute returns the cost of a minute in which nobody asks for anything.
func (s *site) idleMinute() cost { return costOf(func() { time.Sleep(time.Minute) }) }

// request returns the cost of a GET, the least of three. The pauses outlast the nodes' caches of answers.
// The client reads the answer, but does not parse it.
func (s *site) request(path string) cost {
	node := s.rack.Nodes[0]
	token, err := s.admins[0].Node().NewToken(s.t.Context(), v1.NewToken{})
	require.NoError(s.t, err)
	c := s.newBrowser(node, new(atomic.Int64))
	defer c.CloseIdleConnections()
	q, err := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "https://"+node.Name+path, nil)
	require.NoError(s.t, err)
	q.Header.Set("Authorization", "Bearer "+token.Token)
	fetch := func() {
		answer, err := c.Do(q)
		require.NoError(s.t, err)
		defer answer.Body.Close()
		require.Equal(s.t, http.StatusOK, answer.StatusCode)
		require.Empty(s.t, answer.Header.Get(v1.MissingHeader), "nodes that %s lacks", path)
		_, err = io.Copy(io.Discard, answer.Body)
		require.NoError(s.t, err)
	}
	var all []cost
	for range 3 {
		time.Sleep(2 * time.Second)
		all = append(all, costOf(fetch))
	}
	return slices.MinFunc(all, func(a, b cost) int { return int(a.cpu - b.cpu) })
}

// simulated returns the simulated time that f takes.
func simulated(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}

// await polls a task more often than clients do, so that its time is the node's.
func (s *site) await(c *client.Client) func(v1.Task, error) {
	return func(task v1.Task, err error) {
		for ; err == nil && task.State == v1.TaskRunning; time.Sleep(time.Millisecond) {
			task, err = c.Tasks().Get(s.t.Context(), task.ID)
		}
		require.NoError(s.t, err)
		_, err = task.End()
		require.NoError(s.t, err)
	}
}

// running counts the VMs that run on some nodes.
func running(nodes []*servertest.Site) (n int) {
	for _, node := range nodes {
		for _, v := range node.Node.VMs.List() {
			if v.IsHA() && v.Status().State == hv.StateRunning {
				n++
			}
		}
	}
	return n
}

// awaitRunning waits until all of the site's VMs run on some nodes.
func (s *site) awaitRunning(nodes []*servertest.Site) {
	for began := time.Now(); running(nodes) < len(s.vms); time.Sleep(100 * time.Millisecond) {
		require.Less(s.t, time.Since(began), 10*time.Minute, "%d of %d VMs run", running(nodes), len(s.vms))
	}
}

// loseNode returns the simulated time until the VMs of the last node run on the others. That node then returns.
func (s *site) loseNode() time.Duration {
	nodes := s.rack.Nodes
	lost := nodes[len(nodes)-1]
	var failing sync.WaitGroup
	failing.Go(lost.Fail)
	took := simulated(func() { s.awaitRunning(nodes[:len(nodes)-1]) })
	failing.Wait()
	lost.Boot(nil)
	time.Sleep(time.Minute)
	return took
}

func (s *site) powerOff() {
	s.onEachNode(func(node int, _ *client.Client) { s.rack.Nodes[node].Fail() })
}

// cutPower returns the simulated time from the return of the power until all VMs run.
func (s *site) cutPower() time.Duration {
	s.powerOff()
	time.Sleep(time.Minute)
	return simulated(func() {
		s.onEachNode(func(node int, _ *client.Client) { s.rack.Nodes[node].Boot(nil) })
		s.awaitRunning(s.rack.Nodes)
	})
}

// written returns the bytes that a node writes to its pool, which has the cluster's log, and to node.state.
func (s *site) written(node int, during func()) (log, state uint64) {
	pool, settings := &s.disks[2*node].written, &s.disks[2*node+1].written
	log, state = pool.Load(), settings.Load()
	during()
	return pool.Load() - log, settings.Load() - state
}

// roomOfSnapshot returns the bytes of the LUNs that another snapshot of a VM takes.
func (s *site) roomOfSnapshot(vm string) uint64 {
	free := func() uint64 {
		p, err := s.admins[0].Pools().Get(s.t.Context(), "tank")
		require.NoError(s.t, err)
		return p.LUNs[0].Free + p.LUNs[1].Free
	}
	before := free()
	s.snapshot(s.admins[0], vm, "one-more")
	time.Sleep(2 * time.Minute)
	return before - min(free(), before)
}

func (s *site) stateBytes() int {
	n, err := member.Read(s.rack.Nodes[0].Member(), func(v agent.View) int { return len(v.Encode()) })
	require.NoError(s.t, err)
	return n
}

// How often the page asks for the node and the cluster, for the loads of the node's own VMs, and for the alerts.
const (
	pagePoll   = 5 * time.Second
	loadsPoll  = 6 * time.Second // at every third load event
	alertsPoll = 10 * time.Second
)

// countedConn counts the bytes that are read.
type countedConn struct {
	net.Conn
	count *atomic.Int64
}

// Read implements net.Conn.
func (c countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.count.Add(int64(n))
	return n, err
}

// browser keeps its session's cookie, and accepts compressed answers.
type browser struct{ *http.Client }

// RoundTrip implements http.RoundTripper.
func (b browser) RoundTrip(r *http.Request) (*http.Response, error) { return b.Do(r) }

// newBrowser returns one that reaches a node, and counts all bytes from there.
func (s *site) newBrowser(node *servertest.Site, loaded *atomic.Int64) browser {
	own, err := s.Keys.Node(node.Name)
	require.NoError(s.t, err)
	roots := x509.NewCertPool()
	roots.AddCert(own.Authority)
	jar, err := cookiejar.New(nil)
	require.NoError(s.t, err)
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		c, err := s.Network.Dial(ctx, network, node.Address)
		return countedConn{c, loaded}, err
	}
	return browser{&http.Client{Jar: jar, Transport: &http.Transport{DialContext: dial, TLSClientConfig: &tls.Config{RootCAs: roots}}}}
}

// openPage makes the requests of an open list of VMs, and counts the bytes of their answers, with those of HTTP and TLS.
// Unlike the page, it gets the alerts also when they have not changed.
func (s *site) openPage(node *servertest.Site, loaded *atomic.Int64) (closePage func()) {
	ctx, cancel := context.WithCancel(s.t.Context())
	b := s.newBrowser(node, loaded)
	c := client.Over(b, node.Name)
	require.NoError(s.t, c.Do(ctx, http.MethodPost, "/v1/login", "", v1.Login{User: "ann", Password: s.Passwords["ann"]}, nil))
	events, err := b.Get("https://" + node.Name + "/v1/events?log=200&most-loads=8")
	require.NoError(s.t, err)
	var open sync.WaitGroup
	open.Go(func() { _, _ = io.Copy(io.Discard, events.Body) }) // it ends with the page
	every := func(interval time.Duration, poll func()) {
		open.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(interval) {
				poll()
			}
		})
	}
	var query string
	every(pagePoll, func() {
		_, query = s.pollCluster(c, query)
		s.get(c, "/v1/node")
	})
	own := slices.DeleteFunc(slices.Clone(s.vms[:min(rowsInSight, len(s.vms))]), func(name string) bool {
		_, err := node.Node.VMs.Find(name)
		return err != nil
	})
	every(loadsPoll, func() { s.get(c, "/v1/loads?vms="+strings.Join(own, ",")) })
	every(alertsPoll, func() { s.get(c, "/v1/alerts") })
	return func() {
		cancel()
		_ = events.Body.Close()
		open.Wait()
		b.CloseIdleConnections()
	}
}

// rowsInSight is how many rows of the list a page asks the loads for, on a screen of 1,440 lines.
const rowsInSight = 50

// pollCluster fetches the cluster as the page does. It returns the answer's size, and the query of the next poll.
func (s *site) pollCluster(c *client.Client, query string) (size int, next string) {
	var text json.RawMessage
	require.NoError(s.t, c.Do(s.t.Context(), http.MethodGet, "/v1/cluster?"+query, "", nil, &text))
	var answer struct {
		Revision string
		VMs      []struct{ Node, Name string }
	}
	require.NoError(s.t, json.Unmarshal(text, &answer))
	values, _ := url.ParseQuery(query)
	if query == "" {
		var keys []string
		for _, v := range answer.VMs[:min(rowsInSight, len(answer.VMs))] {
			keys = append(keys, v.Node+"/"+v.Name)
		}
		values.Set("loads", strings.Join(keys, ","))
	}
	values.Set("since", answer.Revision)
	return len(text), values.Encode()
}

// define returns the CPU time of defining VMs without HA on the first node, one after the other.
func (s *site) define(count int) time.Duration {
	return costOf(func() {
		for i := range count {
			_, err := s.admins[0].VMs().Create(s.t.Context(), definitionOf(fmt.Sprint("defined-", i)))
			require.NoError(s.t, err)
		}
	}).cpu
}

// undefine deletes the VMs of define.
func (s *site) undefine(count int) {
	for i := range count {
		require.NoError(s.t, s.admins[0].VMs().Delete(s.t.Context(), fmt.Sprint("defined-", i), client.Any))
	}
}
