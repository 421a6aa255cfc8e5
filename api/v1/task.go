package v1

import (
	"fmt"
	"time"
)

// States of a task.
const (
	TaskRunning  = "running"
	TaskDone     = "done"
	TaskFailed   = "failed"
	TaskCanceled = "canceled"
)

// Task is work that takes longer than a request should.
type Task struct {
	ID      string     `json:"id"`
	What    string     `json:"what" doc:"such as: import main/web"`
	VM      string     `json:"vm,omitempty" doc:"the present name of the VM that it concerns"`
	VMID    string     `json:"vm-id,omitempty" doc:"that VM's ID; a task that creates the VM has it once it is done"`
	Node    string     `json:"node,omitempty" doc:"in the list of a cluster: the node that runs it"`
	User    string     `json:"user" doc:"the user who started the task"`
	UserID  string     `json:"user-id,omitempty" doc:"distinguishes the user from earlier ones of the same name"`
	State   string     `json:"state" enum:"running,done,failed,canceled"`
	Done    uint64     `json:"done" doc:"progress, out of total"`
	Total   uint64     `json:"total" doc:"0 if unknown"`
	Unit    string     `json:"unit,omitempty" enum:"steps" doc:"of done and total; absent: bytes"`
	Step    string     `json:"step,omitempty" doc:"what a running task of several steps is doing; done and total are of that"`
	Left    float64    `json:"left,omitempty" doc:"estimated seconds left"`
	Started time.Time  `json:"started"`
	Ended   *time.Time `json:"ended,omitempty"`
	Error   *Error     `json:"error,omitempty" doc:"why it failed"`
	Result  string     `json:"result,omitempty" doc:"the result, in lines of text"`
}

// End reports whether the task is over, and with which error.
func (t *Task) End() (over bool, err error) {
	switch t.State {
	case TaskFailed:
		return true, t.Error
	case TaskCanceled:
		return true, fmt.Errorf("%s: it was canceled", t.What)
	}
	return t.State == TaskDone, nil
}
