package server

import (
	"context"

	"ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/frontend/server/auth"
)

// body is a JSON answer, or an input that has only a body.
type body[T any] struct{ Body T }

// list is a JSON array, never null.
func list[T any](all []T) *body[[]T] {
	if all == nil {
		all = []T{}
	}
	return &body[[]T]{all}
}

// listing returns the handler of an operation that takes no input, and returns
// a list.
func listing[T any](all func() []T) func(context.Context, *nothing) (*body[[]T], error) {
	return func(context.Context, *nothing) (*body[[]T], error) { return list(all()), nil }
}

// listOf wraps the results of a call that returns a list and an error.
func listOf[T any](all []T, err error) (*body[[]T], error) { return list(all), err }

// nothing is an empty input or answer.
type nothing struct{}

// bodyOf makes an answer of an operation's result.
func bodyOf[T any](v T, err error) (*body[T], error) { return &body[T]{v}, err }

func taskBody(t *task.Task, err error) (*body[v1.Task], error) {
	if err != nil {
		return nil, err
	}
	return &body[v1.Task]{t.Status()}, nil
}

// userOf is the user of an authenticated request.
func userOf(ctx context.Context) users.User { return auth.From(ctx).User }
