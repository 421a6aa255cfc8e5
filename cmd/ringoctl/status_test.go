package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/frontend/server/servertest"
)

func TestFailedStartHasItsReasonEverywhere(t *testing.T) {
	at(t, servertest.New(t), "ann") // demo lacks its volume
	require.Regexp(t, `(?m)^demo +stopped `, ok(t, "vm", "list"))
	require.NotEqual(t, exitOK, first(call("vm", "start", "demo")))
	require.Regexp(t, `(?m)^demo +start-failed .*data`, ok(t, "vm", "list"))
	require.Regexp(t, `(?m)^state +start-failed, .*data.*\nnode +web\nha +no$`, ok(t, "vm", "show", "demo"))
}

func TestTaskListHasTheReasonOfAFailure(t *testing.T) {
	at(t, servertest.New(t), "ann")
	ok(t, "vm", "start", "other")
	stranger := servertest.New(t) // of another installation
	require.NotEqual(t, exitOK, first(call("vm", "migrate", "other", "--to", stranger.Address)))
	require.Regexp(t, `REASON\n.* failed .* web +\w+ \w+`, ok(t, "task", "list"))
}
