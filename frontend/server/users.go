package server

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/errcode"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/quota"
	"ringo/internal/jsonscan"
	"ringo/internal/limits"
)

func (s *Server) userRoutes(r *routes) {
	users := s.control.Users
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/users", "list-users", "List the users"), listing(users.List))
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/users", "create-user", "Add a user on all nodes of the cluster")),
		func(ctx context.Context, in *body[v1.NewUser]) (*body[v1.AccessChange], error) {
			if err := notByToken(auth.From(ctx)); err != nil {
				return nil, err
			}
			return bodyOf(users.Add(granting(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPatch, "/v1/users/{name}", "change-user", "Change a user on all nodes of the cluster"),
		func(ctx context.Context, in *namedBody[v1.UserChange]) (*body[v1.AccessChange], error) {
			if err := notByToken(auth.From(ctx)); err != nil {
				return nil, err
			}
			return bodyOf(users.Change(granting(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/users/{name}", "delete-user", "Remove a user on all nodes of the cluster; open sessions and consoles end"),
		func(ctx context.Context, in *Named) (*body[v1.AccessChange], error) {
			return bodyOf(users.Remove(granting(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, "/v1/audit", "list-audit", "List the audit log of all nodes of the cluster"),
		func(ctx context.Context, q *v1.AuditQuery) (*body[v1.Audit], error) {
			return bodyOf(s.control.Audit.List(ctx, userOf(ctx), *q), nil)
		})
	s.groupRoutes(r)
	s.tokenRoutes(r)
	s.certificateRoutes(r)
	s.keyRoutes(r)

	op := operation(http.MethodPost, directoryPath, "exchange-directory", "Merge changes of users; for nodes and the key folder, with a system token")
	mark(&op, roleKey, v1.RoleAdminister)
	op.Responses = map[string]*huma.Response{"200": {Description: "the changes that this node knows"}}
	r.api.OpenAPI().AddOperation(&op) // front serves it
}

func (s *Server) tokenRoutes(r *routes) {
	users := s.control.Users
	add(r, v1.RoleMonitor, personal(operation(http.MethodPost, "/v1/tokens", "create-token", "Create a token for a program")),
		func(ctx context.Context, in *body[v1.NewToken]) (*body[v1.Token], error) {
			who := auth.From(ctx)
			if err := cmp.Or(onlyLocal(who), notByToken(who)); err != nil {
				return nil, err
			}
			in.Body.Role = cmp.Or(in.Body.Role, who.Ceiling())
			if err := checkTokenRole(who, in.Body.Role); err != nil {
				return nil, err
			}
			t, err := users.NewToken(ctx, who.Name, in.Body)
			noteAudit(ctx, cmp.Or(in.Body.Name, t.ID), "")
			return bodyOf(t, err)
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodGet, "/v1/tokens", "list-tokens", "List the user's valid tokens; for an administrator, those of all users")),
		func(ctx context.Context, _ *nothing) (*body[[]v1.ListedToken], error) {
			return list(users.Tokens(tokenOwner(ctx))), nil
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodDelete, "/v1/tokens/{id}", "revoke-token", "Revoke a token on all nodes of the cluster")),
		func(ctx context.Context, in *identified) (*body[v1.AccessChange], error) {
			if who := auth.From(ctx); who.Method == auth.ByToken && tokenOwner(ctx) != "" { // it could end its user's mightier ones
				return nil, errcode.Forbidden.New("only a token with the role administer revokes tokens", "log in with a password or a certificate")
			}
			t, done, err := users.Revoke(ctx, tokenOwner(ctx), in.ID)
			if err == nil {
				noteAudit(ctx, cmp.Or(t.Name, t.ID), "user="+t.User)
			}
			return bodyOf(done, err)
		})
}

// checkTokenRole refuses a role that a user's token cannot have. For a member of groups the role is only an upper
// limit, so it may be one of which the user has a part.
func checkTokenRole(who *auth.Identity, role string) error {
	most := who.Ceiling()
	switch {
	case !keys.Allows(most, role), role == v1.RoleExport && who.Role != v1.RoleAdminister:
		return errcode.Forbidden.New(who.Name+" has the role "+who.Describe().Role+", and asked for "+role, "")
	case role == v1.RoleOwn && who.Access().Limit(role).All().Ceiling() != role:
		return fault.Field("role", "only a user with the role own has such tokens")
	}
	return nil
}

// tokenOwner is the user whose tokens the caller manages; empty for all.
func tokenOwner(ctx context.Context) string {
	if who := auth.From(ctx); !keys.Allows(who.Role, v1.RoleAdminister) {
		return who.Name
	}
	return ""
}

const directoryPath = "/v1/directory"

// systemRole stands for nodes and the key folder in the gate.
const systemRole = "system"

// readExchange decodes the body of a request from a node or the key folder. The caller releases the share,
// also after an error.
func (s *Server) readExchange(r *http.Request, sender string, in any) (share *quota.Share, err error) {
	body, reading, err := s.readBody(r, systemRole, sender, limits.DirectoryBytes)
	if err != nil {
		return nil, err
	}
	defer reading.Release()
	values, err := jsonscan.Check(body, limits.DirectoryValues, nil)
	if err == nil {
		if share, err = s.gate.Acquire(r.Context(), systemRole, sender, quota.Large, uint64(baseCost+2*len(body)+directoryValueCost*values)); err != nil {
			return nil, err
		}
		err = json.Unmarshal(body, in)
	}
	if err != nil {
		err = errcode.BadRequest.New("this is no directory: "+err.Error(), "")
	}
	return share, err
}

// fromSystem decodes a POST with a system token into in, and calls answer. Nothing of the body is read before
// the sender is known.
func (s *Server) fromSystem(w http.ResponseWriter, r *http.Request, in any, answer func(sender string)) {
	token, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	began := time.Now()
	sender, ok := s.control.Users.Keys().CheckSystemToken(token, began)
	if !ok || r.Method != http.MethodPost {
		r.Body = http.MaxBytesReader(w, r.Body, limits.RequestBytes)
		s.audit.refused(s.entryOf(r, nil), r.Method, r.URL.Path, keys.ErrToken)
		status := http.StatusUnauthorized
		if _, err := s.auth.Authenticate(r); err == nil {
			status = http.StatusForbidden
		}
		refuse(w, r, status, "this is a POST for nodes and the key folder", "/v1/users changes users")
		return
	}
	share, err := s.readExchange(r, sender, in)
	defer share.Release()
	if err != nil {
		fail(w, r, err)
		return
	}
	if _, ok := s.control.Users.Keys().CheckSystemToken(token, began); !ok { // the keys were rotated meanwhile
		fail(w, r, errAccessEnded)
		return
	}
	answer(sender)
}

// exchange answers POST /v1/directory.
func (s *Server) exchange(w http.ResponseWriter, r *http.Request) {
	var in keys.Exchange
	s.fromSystem(w, r, &in, func(sender string) {
		user, fromFolder := strings.CutPrefix(sender, keys.FolderSender)
		if !fromFolder {
			reply(w, http.StatusOK, s.control.Users.Receive(in.Changes))
			return
		}
		out, news := s.control.Users.Import(r.Context(), in.Changes)
		for _, e := range news {
			from := s.entryOf(r, nil)
			e.User, e.By, e.From = user, "key-folder", from.From
			s.audit.record(e, v1.RoleAdminister)
		}
		reply(w, http.StatusOK, out)
	})
}
