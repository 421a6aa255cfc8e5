package bundle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRefusedLogins(t *testing.T) {
	const groups = `groups: [{name: "cn=ops,dc=org", role: view}], `
	const ldap, oidc = "ldap: ldaps://dc, base: dc=org, ", "oidc: https://id, client: ringo, "
	for keys, want := range map[string]string{
		groups:                                             "one of ldap and oidc",
		ldap:                                               "without a group",
		groups + ldap + "client: x":                        "does not have it",
		groups + "oidc: http://id":                         "begins with https://",
		groups + "ldap: 'ldap://a:hunter2@b'":              "for StartTLS",
		groups + oidc + "hosts: 'a:hunter2@b'":             "expected HOST or",
		groups + ldap + "parameters: a=b":                  "does not have it",
		groups + oidc + "parameters: prompt":               "expected one NAME=VALUE",
		groups + oidc + "parameters: a=b&c=d":              "expected one NAME=VALUE",
		groups + oidc + "parameters: [a=b, a=c]":           "given twice",
		groups + oidc + "parameters: redirect_uri=x":       "decides redirect_uri itself",
		groups + ldap + "user: x":                          "needs user and secret",
		groups + ldap + "name-from: 'a)(b'":                "expected an attribute",
		groups + oidc + "secret: " + DefaultRecoveryKey:    "a secret of the backups",
		ldap + "groups: [{name: cn=ops, role: view}]":      "whole DN",
		oidc + "groups: [{name: a}]":                       "name and role",
		oidc + "groups: [{name: a, role: view, tags: []}]": "at least one tag",
	} {
		_, err := (&Bundle{files: &archive{}}).With([]byte("logins: [{name: a, " + keys + "}]"))
		require.ErrorContains(t, err, want, keys)
		require.NotContains(t, err.Error(), "hunter2")
	}
}
