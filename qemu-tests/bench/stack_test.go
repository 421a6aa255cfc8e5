package main

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestStackRows(t *testing.T) {
	rows := stackRows(figureOrError{value: 2e6}, figureOrError{value: 1e6})
	require.Equal(t, map[string]float64{"own-tcp-mib": 2, "own-tcp-mib: on Linux": 1}, values(rows))
	require.Contains(t, stackRows(figureOrError{value: 1}, figureOrError{err: errors.New("no kernel")})[1].Problem, "no kernel")
}
