package main

import (
	"context"
	"encoding/json"
	"log"
	"log/slog"
	"net"
	"net/http"
	"os"

	"github.com/zitadel/oidc/v3/example/server/exampleop"
	"github.com/zitadel/oidc/v3/example/server/storage"
	"github.com/zitadel/oidc/v3/pkg/oidc"
	"github.com/zitadel/oidc/v3/pkg/op"
)

// users is the name of their file.
type users string

func (u users) groups(name string) (groups []string, found bool) {
	var all map[string][]string
	text, err := os.ReadFile(string(u))
	if err == nil {
		err = json.Unmarshal(text, &all)
	}
	if err != nil {
		log.Fatal(err)
	}
	groups, found = all[name]
	return groups, found
}

func (u users) GetUserByID(id string) *storage.User {
	if _, found := u.groups(id); !found {
		return nil
	}
	return &storage.User{ID: id, Username: id, Password: "password of " + id}
}

func (u users) GetUserByUsername(name string) *storage.User { return u.GetUserByID(name) }

func (users) ExampleClientID() string { return storage.ServiceUserID }

type withGroups struct {
	*storage.Storage
	users users
}

// SetUserinfoFromToken answers the UserInfo endpoint. The ID token has no groups.
func (s withGroups) SetUserinfoFromToken(ctx context.Context, info *oidc.UserInfo, token, subject, origin string) error {
	groups, _ := s.users.groups(subject)
	info.AppendClaims("groups", groups)
	return s.Storage.SetUserinfoFromToken(ctx, info, token, subject, origin)
}

// TokenRequestByRefreshToken refuses the token of a removed user.
func (s withGroups) TokenRequestByRefreshToken(ctx context.Context, token string) (op.RefreshTokenRequest, error) {
	r, err := s.Storage.TokenRequestByRefreshToken(ctx, token)
	if err == nil && s.users.GetUserByID(r.GetSubject()) == nil {
		return nil, op.ErrInvalidRefreshToken
	}
	return r, err
}

func main() {
	dir := os.Args[1]
	l, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		log.Fatal(err)
	}
	storage.RegisterClients(storage.WebClient("ringo", "client secret", os.Args[2:]...))
	all := users(dir + "/users.json")
	quiet := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	handler := exampleop.SetupServer("https://"+l.Addr().String()+"/", withGroups{storage.NewStorage(all), all}, quiet, false)
	log.Fatal(http.ServeTLS(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Ports do not tell sites apart. This makes its pages another site than a node on the same address.
		w.Header().Set("Content-Security-Policy", "sandbox allow-forms allow-scripts")
		handler.ServeHTTP(w, r)
	}), dir+"/cert", dir+"/key"))
}
