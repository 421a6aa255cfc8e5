package vsphere

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"ringo/internal/limits"
)

// arg is a part of a request, in XML.
type arg string

func escape(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder does not fail
	return b.String()
}

func value(name string, v any) arg { return group(name, arg(escape(fmt.Sprint(v)))) }

func group(name string, parts ...arg) arg {
	return "<" + arg(name) + ">" + join(parts) + "</" + arg(name) + ">"
}

func join(parts []arg) (all arg) {
	for _, p := range parts {
		all += p
	}
	return all
}

func (r ref) as(name string) arg {
	return arg(fmt.Sprintf(`<%s type="%s">%s</%[1]s>`, name, escape(r.kind), escape(r.id)))
}

// fault is an error that the server reports.
type fault struct{ class, message string }

func (f *fault) Error() string {
	return fmt.Sprintf("the server answers %.300q", cmp.Or(f.message, f.class))
}

// newFault converts a MethodFault and its message to an error. It hides a message that contains the password.
func (s *Session) newFault(detail *element, message string) error {
	f := &fault{class: detail.classOf(), message: message}
	if f.class == "" && detail != nil {
		f.class = strings.TrimSuffix(detail.name, "Fault")
	}
	if privilege := detail.str("privilegeId"); privilege != "" {
		f.message = "the user lacks the privilege " + privilege
	}
	if p := s.config.Password; p != "" && (strings.Contains(f.message, p) || strings.Contains(f.class, p)) {
		f.message = "a text that repeats the password"
	}
	return f
}

func isFault(err error, class string) bool {
	f, ok := errors.AsType[*fault](err)
	return ok && f.class == class
}

// send calls a method once, and returns the element with its results.
func (s *Session) send(ctx context.Context, this ref, method string, args ...arg) (*element, error) {
	body := fmt.Sprintf(`%s<e:Envelope xmlns:e="http://schemas.xmlsoap.org/soap/envelope/" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">`+
		`<e:Body><%s xmlns="urn:vim25">%s%s</%[2]s></e:Body></e:Envelope>`, xml.Header, method, this.as("_this"), join(args))
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+s.config.Host+"/sdk", strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	q.Header.Set("Content-Type", `text/xml; charset="utf-8"`)
	q.Header.Set("SOAPAction", "urn:vim25/"+s.version)
	answer, err := s.do(q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusInternalServerError {
		return nil, fmt.Errorf("the server answers with status %d, and may be neither a vCenter Server nor an ESXi host", answer.StatusCode)
	}
	envelope, err := parse(answer.Body, s.config.AnswerBytes)
	if _, malformed := errors.AsType[*xml.SyntaxError](err); malformed || err == io.EOF {
		return nil, errors.New("the server's answer is no XML")
	} else if err != nil {
		return nil, err
	}
	_, _ = io.CopyN(io.Discard, answer.Body, 512) // read to the end, so that the connection can be reused
	if f := envelope.get("Body", "Fault"); f != nil {
		var detail *element
		if details := f.get("detail").items(); len(details) > 0 {
			detail = details[0]
		}
		return nil, s.newFault(detail, f.str("faultstring"))
	}
	if result := envelope.get("Body", method+"Response"); result != nil {
		return result, nil
	}
	return nil, errors.New("the server's answer is not that of vSphere")
}

const sessionCookie = "vmware_soap_session"

// do sends a request with the session's cookie.
func (s *Session) do(q *http.Request) (*http.Response, error) {
	if cookie := s.cookie.Load(); cookie != nil {
		q.Header.Set("Cookie", sessionCookie+"="+*cookie)
	}
	answer, err := s.transport.RoundTrip(q) // RoundTrip follows no redirect, which could leak the password or the cookie
	if err != nil {
		if p := s.config.Password; p != "" && strings.Contains(err.Error(), p) {
			err = errors.New("the server's answer is malformed")
		}
		return nil, err
	}
	for _, c := range answer.Cookies() {
		if c.Name == sessionCookie && c.Quoted {
			s.cookie.Store(new(`"` + c.Value + `"`))
		} else if c.Name == sessionCookie {
			s.cookie.Store(&c.Value)
		}
	}
	return answer, nil
}

func (s *Session) origin() *url.URL { return &url.URL{Scheme: "https", Host: s.config.Host} }

func propSet(kind string, paths ...string) arg {
	all := []arg{value("type", kind)}
	for _, p := range paths {
		all = append(all, value("pathSet", p))
	}
	return group("propSet", all...)
}

// pageObjects is the maximum number of objects in one response.
const pageObjects = 500

// collect calls visit for each object that a filter selects. The element that visit receives has one child per
// property, named by the property's path.
func (s *Session) collect(ctx context.Context, filter arg, visit func(ref, *element)) error {
	collector := s.content.ref("propertyCollector")
	page, err := s.send(ctx, collector, "RetrievePropertiesEx", group("specSet", filter), group("options", value("maxObjects", pageObjects)))
	for count := 0; err == nil; {
		for _, o := range page.get("returnval").all("objects") {
			count++
			if count > limits.VSphereObjects {
				return fmt.Errorf("the server lists more than %d objects; name one of its ESXi hosts", limits.VSphereObjects)
			}
			for _, missing := range o.all("missingSet") {
				if err := s.newFault(missing.get("fault", "fault"), missing.str("fault", "localizedMessage")); isFault(err, "NotAuthenticated") || isFault(err, "NoPermission") {
					return err
				}
			}
			properties := &element{}
			for _, p := range o.all("propSet") {
				if v := p.get("val"); v != nil {
					v.name, properties.children = p.str("name"), append(properties.children, v)
				}
			}
			visit(o.ref("obj"), properties)
		}
		token := page.str("returnval", "token")
		if token == "" {
			return nil
		}
		page, err = s.send(ctx, collector, "ContinueRetrievePropertiesEx", value("token", token))
	}
	return err
}

// properties reads the given properties of an object. Unlike retrieve, it does not log in again if the session has
// expired.
func (s *Session) properties(ctx context.Context, of ref, paths ...string) (found *element, err error) {
	err = s.collect(ctx, propSet(of.kind, paths...)+group("objectSet", of.as("obj")), func(_ ref, e *element) { found = e })
	if err == nil && found == nil {
		err = &fault{"ManagedObjectNotFound", "that there is no such object"}
	}
	return found, err
}

// retrieve reads the given properties of an object, with the time limit and the new login that call provides.
func (s *Session) retrieve(ctx context.Context, of ref, paths ...string) (found *element, err error) {
	err = s.call(ctx, func(ctx context.Context) (err error) {
		found, err = s.properties(ctx, of, paths...)
		return err
	})
	return found, err
}

// invoke calls a method, and returns its result.
func (s *Session) invoke(ctx context.Context, this ref, method string, args ...arg) (result *element, err error) {
	err = s.call(ctx, func(ctx context.Context) (err error) {
		result, err = s.send(ctx, this, method, args...)
		return err
	})
	return result.get("returnval"), err
}
