package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"ringo/qemu-tests/apps"
	"ringo/qemu-tests/pathspeed"
)

// ftLoad is one measurement of fault tolerance. The command line in the bundle
// tells the guest what to do.
type ftLoad struct {
	memory uint64
	// prepare returns a function that runs one round of the load, and returns
	// the times that it has measured.
	prepare func(*ftPair) (ftRound, error)
	// compare prints the figures for a round without a secondary, and one with it. It may be nil.
	compare func(alone, protected []time.Duration)
}

// ftCheckpoints is the fewest checkpoints that a measurement spans.
const ftCheckpoints = 8

type ftRound func() ([]time.Duration, error)

var ftLoads = map[string]ftLoad{
	"idle":     {256 << 20, idleRounds, nil},
	"idle-16g": {16 << 30, idleRounds, nil},
	"request":  {256 << 20, requestRounds, printAddedLatency},
	"compute":  {256 << 20, guestRounds, printSlowdown},
	"postgres": {512 << 20, guestRounds, printSlowdown},

	"remote-postgres":       {512 << 20, clientRounds, printSlowdown},
	"remote-postgres-async": {512 << 20, clientRounds, printSlowdown},
}

// testFaultTolerance measures a Linux guest before and after it gets a secondary.
func testFaultTolerance(*rand.Rand, int) error {
	load, ok := ftLoads[options()["load"]]
	if !ok {
		return fmt.Errorf("there is no load %q", options()["load"])
	}
	p, err := newFTPair(load.memory)
	if err != nil {
		return err
	}
	round, err := load.prepare(p)
	if err != nil {
		return err
	}
	if _, err := round(); err != nil { // warm-up
		return err
	}
	alone, err := round()
	if err != nil {
		return err
	}
	sender, err := p.protect()
	if err != nil {
		return err
	}
	if _, err := round(); err != nil {
		return err
	}
	if _, endless := options()["endless"]; endless {
		for fmt.Println(pathspeed.Endless); err == nil; {
			_, err = round()
		}
		return err
	}
	began, before, sent := time.Now(), sender.Stats(), p.cable.out.written()
	var protected, more []time.Duration
	for err == nil && p.life.Err() == nil && sender.Stats().Checkpoints < before.Checkpoints+ftCheckpoints {
		more, err = round()
		protected = append(protected, more...)
	}
	seconds, after := time.Since(began).Seconds(), sender.Stats()
	if err := errors.Join(err, context.Cause(p.life)); err != nil {
		return err
	}
	fmt.Printf("bench traffic %.0f\nbench pause %d\nbench rate %.0f\n",
		float64(p.cable.out.written()-sent)/seconds, (after.Paused-before.Paused)/time.Duration(after.Checkpoints-before.Checkpoints), 1000*float64(after.Checkpoints-before.Checkpoints)/seconds)
	if load.compare != nil {
		load.compare(alone, protected)
	}
	return errors.Join(sender.Switchover(context.Background()), p.compareMemory())
}

// idleRounds maps all of the guest's memory, as it would be after a long
// uptime. Its rounds only wait.
func idleRounds(p *ftPair) (ftRound, error) {
	return func() ([]time.Duration, error) {
		time.Sleep(5 * time.Second)
		return nil, nil
	}, p.populate()
}

// guestRounds times the work that the guest repeats.
func guestRounds(p *ftPair) (ftRound, error) {
	return func() ([]time.Duration, error) {
		took, err := p.nextMark()
		return []time.Duration{took}, err
	}, nil
}

// clientRounds times the work that a client in another VM repeats on the guest.
func clientRounds(p *ftPair) (ftRound, error) {
	if err := p.startClient(); err != nil {
		return nil, err
	}
	return guestRounds(p)
}

// requestRounds sends SET to the guest's Redis over one connection, after random think times.
func requestRounds(p *ftPair) (ftRound, error) {
	const requests, longestThink = 300, 4 * time.Millisecond
	time.Sleep(time.Second) // lets Redis start
	client, err := p.newClientStack()
	if err != nil {
		return nil, err
	}
	conn, err := client.Dial(p.life, "tcp", apps.ServerAddress+":6379")
	if err != nil {
		return nil, err
	}
	context.AfterFunc(p.life, func() { _ = conn.Close() })
	answers, random := bufio.NewReader(conn), rand.New(rand.NewPCG(1, 1))
	return func() (took []time.Duration, _ error) {
		for range requests {
			request := fmt.Sprintf("SET key%d %d\r\n", random.IntN(1000), random.Uint64())
			time.Sleep(time.Duration(random.Int64N(int64(longestThink))))
			began := time.Now()
			_, err := io.WriteString(conn, request)
			if answer, failure := answers.ReadString('\n'); answer != "+OK\r\n" {
				return nil, errors.Join(context.Cause(p.life), fmt.Errorf("the answer is %q", answer), err, failure)
			}
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		return took, nil
	}, nil
}

func printAddedLatency(alone, protected []time.Duration) {
	median, p99 := len(alone)/2, (len(alone)*99-1)/100
	fmt.Printf("  without a secondary: median %v, p99 %v\n", alone[median], alone[p99])
	fmt.Printf("bench median %d\nbench p99 %d\n", protected[median]-alone[median], protected[p99]-alone[p99])
}

func printSlowdown(alone, protected []time.Duration) {
	var mean time.Duration
	for _, took := range protected {
		mean += took / time.Duration(len(protected))
	}
	fmt.Printf("  a round takes %v, and %v with a secondary\n", alone[0], mean)
	fmt.Printf("bench slowdown %d\nbench round %d\n", 100_000*(mean-alone[0])/alone[0], mean)
}
