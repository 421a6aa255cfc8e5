package server

import (
	"context"
	"net/http"
	"strings"

	"ringo/api/v1"
	"ringo/control"
)

const replicasPath = "/v1/replicas"

func replicaRoutes(r *routes, c *control.Control) {
	const one = replicasPath + "/{name}"
	add(r, v1.RoleView, operation(http.MethodGet, replicasPath, "list-replicas", "List the replicas of other installations' VMs, with their ages and recovery points"), listing(c.Replicas.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, one, "set-replica", "Add a replica, or change its settings"),
		func(ctx context.Context, in *namedBody[v1.ReplicaSettings]) (*body[v1.Applied], error) {
			return bodyOf(c.Replicas.Put(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, one, "remove-replica", "Remove a replica; its volumes go to the trash"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.Replicas.Remove(ctx, in.Name))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, one+"/sync", "sync-replica", "Bring a replica up to date now")),
		func(ctx context.Context, in *Named) (*body[v1.Task], error) {
			return taskBody(c.Replicas.Sync(userOf(ctx).Name, in.Name))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, one+"/resync", "resync-replica", "Sync a replica, with full copies of the disks that have no common snapshot")),
		func(ctx context.Context, in *Named) (*body[v1.Task], error) {
			return taskBody(c.Replicas.Resync(userOf(ctx).Name, in.Name))
		})
	type point struct {
		Named
		Point int `path:"point" minimum:"1" doc:"number of the recovery point"`
	}
	add(r, v1.RoleAdminister, operation(http.MethodPut, one+"/points/{point}/hold", "hold-recovery-point", "Keep a recovery point from expiring"),
		func(ctx context.Context, in *point) (*nothing, error) {
			return nil, c.Replicas.SetHold(ctx, in.Name, in.Point, true)
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, one+"/points/{point}/hold", "release-recovery-point", "End the hold of a recovery point; it is deleted unless the retention keeps it"),
		func(ctx context.Context, in *point) (*nothing, error) {
			return nil, c.Replicas.SetHold(ctx, in.Name, in.Point, false)
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, one+"/test", "test-replica", "Start the VM NAME-test on copies of a replica's volumes")),
		func(ctx context.Context, in *namedBody[v1.TestReplica]) (*body[v1.Task], error) {
			return taskBody(c.Replicas.Test(userOf(ctx).Name, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, one+"/test", "end-replica-test", "Stop and delete the VM of a failover test, with its volumes"),
		func(ctx context.Context, in *Named) (*nothing, error) { return nil, c.Replicas.EndTest(ctx, in.Name) })
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, one+"/promote", "promote-replica", "Make a replica a stopped VM")),
		func(ctx context.Context, in *namedBody[v1.PromoteReplica]) (*body[v1.Task], error) {
			return taskBody(c.Replicas.Promote(userOf(ctx).Name, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, one+"/reverse", "reverse-replica", "Make a stopped VM a replica of the VM that was promoted from it"),
		func(ctx context.Context, in *namedBody[v1.ReverseReplica]) (*body[v1.Applied], error) {
			return bodyOf(c.Replicas.Reverse(ctx, in.Name, in.Body))
		})
}

// replicaNode is the node that has to answer a request about a replica; "" if any can.
func (s *Server) replicaNode(r *http.Request) string {
	rest, ok := strings.CutPrefix(r.URL.Path, replicasPath+"/")
	if !ok {
		return ""
	}
	name, action, _ := strings.Cut(rest, "/")
	return s.control.Replicas.NodeFor(name, action == "test", action == "" && r.Method == http.MethodDelete)
}

// replicaMetrics adds the replicas that this node looks after.
func (s *Server) replicaMetrics(e *exposition) {
	all := s.control.Replicas.Own()
	e.metric("ringo_replica_age_seconds", "gauge", "Age of a replica's newest recovery point. One node of the standby reports it, once the first sync is complete.", "replica")
	for _, r := range all {
		if r.Age != nil {
			e.value(*r.Age, r.Name)
		}
	}
	e.metric("ringo_replica_full_copies_total", "counter", "Disks that were copied in full although the replica had them.", "replica")
	for _, r := range all {
		e.value(float64(r.FullCopies), r.Name)
	}
}
