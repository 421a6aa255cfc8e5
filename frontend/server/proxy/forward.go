package proxy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/frontend/server/auth"
)

const (
	// forwardedHeader marks a request from another node.
	forwardedHeader = "Ringo-Forwarded"
	// nodesPrefix begins the path of a request for a named node.
	nodesPrefix = "/v1/nodes/"
	// maxTasks is how many tasks of other nodes are remembered.
	maxTasks = 1024
)

var errNoAssertions = errors.New("it refuses users of directories, as earlier versions do")

// IsForwarded reports whether a request comes from another node. Such a request
// is never forwarded again.
func IsForwarded(r *http.Request) bool { return r.Header.Get(forwardedHeader) != "" }

// LocalPath is a path without the prefix that names a node.
func LocalPath(path string) string {
	if rest, ok := strings.CutPrefix(path, nodesPrefix); ok {
		_, rest, _ = strings.Cut(rest, "/")
		return "/v1/" + rest
	}
	return path
}

// Forward has the node named to answer a request. fail answers if that does not.
func (p *Proxy) Forward(w http.ResponseWriter, r *http.Request, who *auth.Identity, to, path string, fail func(http.ResponseWriter, *http.Request, error)) {
	name, err := p.destination(who, to)
	if err != nil {
		fail(w, r, err)
		return
	}
	token, err := p.token(who.User)
	if err != nil {
		fail(w, r, errcode.Forbidden.New(err.Error(), ""))
		return
	}
	reverse := httputil.ReverseProxy{
		Transport: p.transport, FlushInterval: -1, ErrorLog: p.cfg.ErrorLog,
		Rewrite: func(q *httputil.ProxyRequest) {
			u := q.Out.URL
			u.Scheme = "https"
			u.Host = name
			u.Path = path
			u.RawPath = LocalPath(u.RawPath)
			q.Out.Host = ""
			// This node has authenticated the user; the browser's credentials stay here.
			for _, h := range []string{"Cookie", "Origin", "Sec-Fetch-Site", "Sec-Fetch-Mode", "Sec-Fetch-Dest"} {
				q.Out.Header.Del(h)
			}
			q.Out.Header.Set("Authorization", "Bearer "+token)
			p.mark(q.Out.Header, Origin{By: who.Method, Token: who.Token, From: Address(r)})
		},
		ModifyResponse: func(a *http.Response) error {
			for _, h := range []string{"Set-Cookie", "Content-Security-Policy", "X-Content-Type-Options", "Referrer-Policy", "Cache-Control"} {
				a.Header.Del(h) // the server sets its own
			}
			if a.StatusCode == http.StatusUnauthorized && who.External() { // the client would take its session for ended
				return errNoAssertions
			}
			return cmp.Or(addCode(a), p.noteTask(to, a))
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			fail(w, r, errcode.PeerFailed.New("node "+name+" does not answer: "+err.Error(), "look at that node, or at the network between the nodes"))
		},
	}
	if !strings.HasPrefix(to, "@") {
		ctx, release := p.whileUp(r.Context(), who.User, name)
		defer release()
		r = r.WithContext(ctx)
	}
	reverse.ServeHTTP(w, r)
}

// destination is the name of a member, or for @ADDRESS that address, where any node of the installation
// may answer.
func (p *Proxy) destination(who *auth.Identity, to string) (string, error) {
	if address, ok := strings.CutPrefix(to, "@"); ok {
		if who.Role != v1.RoleAdminister || len(who.Tags) > 0 {
			return "", errcode.Forbidden.New("only an administrator of all VMs reaches a node by its address", "")
		}
		return withPort(address), nil
	}
	name, _ := peers.FindMember(p.cfg.Member, to)
	if name == "" {
		return "", errcode.NotFound.Suggest("there is no node "+to+" in the cluster of this one", remedy.ListNodes)
	}
	return name, nil
}

// addCode adds an error code to an error answer from a node of release 0.3 or
// earlier, which sends none.
func addCode(a *http.Response) error {
	if a.StatusCode < http.StatusBadRequest || a.ContentLength > maxReply {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(a.Body, maxReply))
	var e v1.Error
	var sent struct{ Code string }
	if json.Unmarshal(text, &sent) == nil && sent.Code == "" && json.Unmarshal(text, &e) == nil && e.Found != "" {
		text, _ = json.Marshal(&e) // it cannot fail
		a.ContentLength = int64(len(text))
		a.Header.Set("Content-Length", strconv.Itoa(len(text)))
	}
	a.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(bytes.NewReader(text), a.Body), a.Body}
	return err
}

// noteTask remembers the node of a new task, so that requests about it are forwarded too.
func (p *Proxy) noteTask(node string, a *http.Response) error {
	if a.StatusCode != http.StatusAccepted {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(a.Body, maxReply))
	if err != nil {
		return err
	}
	a.Body = io.NopCloser(bytes.NewReader(text))
	var t v1.Task
	if json.Unmarshal(text, &t) != nil || t.ID == "" {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tasks == nil || len(p.tasks) >= maxTasks {
		p.tasks = map[string]string{}
	}
	p.tasks[t.ID] = node
	return nil
}

// TaskNode returns the node that runs a task which was started through this
// proxy. It returns "" for any other task.
func (p *Proxy) TaskNode(id string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tasks[id]
}
