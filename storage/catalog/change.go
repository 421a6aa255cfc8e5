package catalog

import (
	"fmt"
	"math"

	"ringo/api/errcode"
)

// Change is one log entry: exactly one of its operations is set.
type Change struct {
	// From and Boot name the proposer and its current start. The Log sets them.
	From string `json:"from"`
	Boot uint64 `json:"boot"`

	Enroll     bool       `json:"enroll,omitempty"` // gives the proposer a number in State.Nodes
	CreatePool *Pool      `json:"createPool,omitempty"`
	DeletePool *Pool      `json:"deletePool,omitempty"`
	AddLUN     *AddLUN    `json:"addLUN,omitempty"`
	SizeLUN    *SizeLUN   `json:"sizeLUN,omitempty"`
	RemoveLUN  ID         `json:"removeLUN,omitempty"`
	Replaced   bool       `json:"replaced,omitempty"` // with RemoveLUN: only if the LUN is empty and has a successor
	Mark       *Mark      `json:"mark,omitempty"`     // needs level 0.4
	Adopt      *Adopt     `json:"adopt,omitempty"`
	Route      *NewRoute  `json:"route,omitempty"`
	Retire     *RouteList `json:"retire,omitempty"`
	Closed     *RouteList `json:"closed,omitempty"`

	EditUnlock *EditUnlock `json:"editUnlock,omitempty"` // only encrypted pools get it, which need level 0.4

	Create  *Create  `json:"create,omitempty"`
	Edit    *Edit    `json:"edit,omitempty"`
	Acquire *Acquire `json:"acquire,omitempty"`
	Update  *Update  `json:"update,omitempty"`
	Share   *Share   `json:"share,omitempty"`
	Drop    []LegRef `json:"drop,omitempty"`
	Join    *LegRef  `json:"join,omitempty"`

	Integrity *SetIntegrity `json:"integrity,omitempty"`
	Damage    *Damage       `json:"damage,omitempty"`
}

// Errors of Apply, which wraps them with details.
var (
	ErrStale    = errcode.Conflict.New("changed meanwhile", "look at it again")
	ErrNotFound = errcode.NotFound.New("not found", "")
	ErrExists   = errcode.Exists.New("it exists already", "")
	ErrInUse    = errcode.InUse.New("in use", "")
	ErrNoSpace  = errcode.NoSpace.New("the pool is full", "")
	ErrInvalid  = errcode.Invalid.New("not possible", "")
)

// Apply applies a change. After an error the state is unchanged.
func (s *State) Apply(c *Change) error {
	s.Clock++
	s.byName = s.index()
	err := s.apply(c)
	if err != nil {
		s.Clock--
	}
	return err
}

func (s *State) apply(c *Change) error {
	switch {
	case c.Enroll:
		return s.enroll(c.From)
	case c.CreatePool != nil:
		return s.createPool(*c.CreatePool)
	case c.DeletePool != nil:
		return s.deletePool(c.DeletePool)
	case c.AddLUN != nil:
		return s.addLUN(c.From, c.AddLUN)
	case c.SizeLUN != nil:
		return s.sizeLUN(c.SizeLUN)
	case c.Replaced:
		return s.removeReplaced(c.RemoveLUN)
	case c.RemoveLUN != 0:
		return s.removeLUN(c.RemoveLUN)
	case c.Mark != nil:
		return s.mark(c.Mark)
	case c.Adopt != nil:
		return s.adopt(c.Adopt)
	case c.Route != nil:
		return s.route(c.From, c.Route)
	case c.Retire != nil:
		return s.retireListed(c.Retire)
	case c.Closed != nil:
		return s.closed(c.From, c.Closed)
	case c.EditUnlock != nil:
		return s.editUnlock(c.EditUnlock)
	case c.Create != nil:
		return s.create(c.From, c.Create)
	case c.Edit != nil:
		return s.edit(c.Edit)
	case c.Acquire != nil:
		return s.acquire(c.From, c.Acquire)
	case c.Update != nil:
		return s.update(c.From, c.Update)
	case c.Share != nil:
		return s.share(c.From, c.Share)
	case c.Drop != nil:
		s.drop(c.From, c.Drop)
		return nil
	case c.Join != nil:
		return s.join(c.From, c.Join)
	case c.Integrity != nil:
		return s.setIntegrity(c.Integrity)
	case c.Damage != nil:
		return s.noteDamage(c.Damage)
	}
	return fmt.Errorf("%w: an empty change of the cluster pools", ErrInvalid)
}

// enroll numbers a node. A number is never used again, not even after the node has left.
func (s *State) enroll(node string) error {
	switch {
	case s.Nodes[node] != 0:
	case len(s.Nodes) == math.MaxUint16:
		return fmt.Errorf("%w: %d nodes have used the cluster pools", ErrInvalid, len(s.Nodes))
	default:
		s.Nodes[node] = uint16(len(s.Nodes) + 1)
	}
	return nil
}

// Volumes returns the volumes whose records the change makes, deletes or enlarges.
func (c *Change) Volumes() []ID {
	switch {
	case c.Create != nil:
		return []ID{c.Create.ID}
	case c.Edit != nil:
		return []ID{c.Edit.Volume}
	case c.Acquire != nil:
		return []ID{c.Acquire.Volume}
	case c.Update != nil:
		return []ID{c.Update.Volume}
	case c.Adopt != nil:
		ids := make([]ID, len(c.Adopt.Volumes))
		for i, v := range c.Adopt.Volumes {
			ids[i] = v.ID
		}
		return ids
	}
	return nil
}
