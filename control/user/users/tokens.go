package users

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
)

const (
	defaultTokenDays = 90
	// maxTokens is how many named and revoked tokens a user may have before they expire.
	maxTokens = 100
)

// NewToken issues a token. The caller has checked that the user has its role.
func (m *Manager) NewToken(ctx context.Context, user string, n v1.NewToken) (t v1.Token, err error) {
	if n.Tags != "" && n.Role != v1.RoleExport {
		return t, fault.Field("tags", "only a token with the role export has tags of its own; others have those of their user")
	}
	if err := keys.CheckTags(n.Tags.List()); err != nil {
		return t, fault.Field("tags", "%v", err)
	}
	now, role := time.Now().UTC().Truncate(time.Second), keys.LimitedRole(n.Role, n.Tags.List())
	_, err = m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		u := k.User(user)
		if u == nil {
			return keys.Directory{}, noUser(user)
		}
		t = v1.Token{User: user, Role: n.Role, Name: n.Name, Expires: now.AddDate(0, 0, cmp.Or(n.Days, defaultTokenDays))}
		for ; ; t.Expires = t.Expires.Add(time.Second) { // tokens differ only by what they claim
			t.Token = k.NewToken(u, role, t.Expires)
			if t.ID = keys.TokenID(t.Token); k.Token(t.ID) == nil {
				break
			}
		}
		change := keys.Directory{Tokens: []keys.Token{{
			ID: t.ID, Name: t.Name, User: user, Role: role, Created: time.Now().UTC().Round(0), Expires: t.Expires,
			UserID: u.ID, Password: u.Changed.Password,
		}}}
		err := m.admit(k, change)
		if n.Name == "" && err != nil {
			return keys.Directory{}, nil // it is valid without being listed
		}
		return change, err
	})
	return t, err
}

// admit checks the record of a new token.
func (m *Manager) admit(k *keys.Node, change keys.Directory) error {
	t := &change.Tokens[0]
	if t.Name != "" {
		if err := keys.CheckName(t.Name); err != nil {
			return errcode.Invalid.New("name: "+err.Error(), "")
		}
		if slices.ContainsFunc(valid(k, t.User), func(o keys.Token) bool { return o.Name == t.Name }) {
			return errcode.Conflict.New(fmt.Sprintf("%s has a token %s already", t.User, t.Name), "revoke that one, or choose another name")
		}
		if err := withinQuota(k, t.User); err != nil {
			return err
		}
	} else if recent(k, t.User) >= keys.MaxUnnamedTokens {
		return errFull // each record is a write on every node
	}
	if !m.fits(change) {
		return errFull
	}
	return nil
}

// recent counts the tokens that a user has got in the last minute.
func recent(k *keys.Node, user string) (n int) {
	for _, t := range k.Tokens {
		if t.User == user && time.Since(t.Created) < time.Minute {
			n++
		}
	}
	return n
}

// withinQuota refuses a user who has too many records that are kept until their tokens expire.
func withinQuota(k *keys.Node, user string) error {
	n := 0
	for i := range k.Tokens {
		if t := &k.Tokens[i]; t.User == user && (t.Name != "" || t.Revoked) && t.Expires.After(time.Now()) && k.Issued(t) {
			n++
		}
	}
	if n >= maxTokens {
		return errcode.TooMany.New(fmt.Sprintf("%s has %d named or revoked tokens that have not expired", user, n), "a new password ends them all")
	}
	return nil
}

// valid are the records of the valid tokens of a user, or of all for "".
func valid(k *keys.Node, user string) (all []keys.Token) {
	for i := range k.Tokens {
		if t := &k.Tokens[i]; (user == "" || t.User == user) && !t.Revoked && t.Expires.After(time.Now()) && k.Issued(t) {
			all = append(all, *t)
		}
	}
	return all
}

// Tokens lists the valid tokens of a user, or of all for "", the newest first.
func (m *Manager) Tokens(user string) (all []v1.ListedToken) {
	for _, t := range valid(m.Keys(), user) {
		role, tags := keys.SplitRole(t.Role)
		all = append(all, v1.ListedToken{ID: t.ID, Name: t.Name, User: t.User, Role: role, Tags: v1.NamesOf(tags...), Created: t.Created, Expires: t.Expires})
	}
	slices.SortStableFunc(all, func(a, b v1.ListedToken) int { return b.Created.Compare(a.Created) })
	return all
}

// Revoke ends a token of a user, or of anybody for "". It gives the token's record.
func (m *Manager) Revoke(ctx context.Context, user, id string) (t keys.Token, done v1.AccessChange, err error) {
	done, err = m.edit(ctx, func(k *keys.Node) (keys.Directory, error) {
		all := valid(k, user)
		i := slices.IndexFunc(all, func(t keys.Token) bool { return t.ID == id })
		if i < 0 {
			return keys.Directory{}, errcode.NotFound.Suggest("there is no valid token "+id, remedy.ListTokens)
		}
		t = all[i]
		t.Revoked = true
		change := keys.Directory{Tokens: []keys.Token{t}}
		if user != "" && t.Name == "" { // the record would be kept for longer
			return change, withinQuota(k, user)
		}
		return change, nil
	})
	return t, done, err
}
