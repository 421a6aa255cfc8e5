// Logins by LDAP and OIDC: the list logins of ringo.yaml.
import {api, type Schema} from "../api"
import {roleName, words} from "../format"
import type {Role} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName, Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Await, Button, Buttons, Hint, Section, Table, Tags, Wrong} from "../ui/parts"
import {reportChange} from "./change"
import {roleChoices} from "./tokens"

type Directory = Schema["DirectoryStatus"]

const blankGroup = {name: "", role: "view" as Role, tags: ""}
const blank = {
	name: "",
	type: "ldap",
	ldap: "",
	base: "",
	user: "",
	oidc: "",
	client: "",
	hosts: "",
	scopes: "",
	parameters: "",
	"groups-claim": "",
	"name-from": "",
	groups: [blankGroup],
	secret: "",
	ca: "",
	proxy: "",
}
type Values = typeof blank

const mayBeLimited = (role: Role): boolean => role === "view" || role === "operate" || role === "own"
const text = (s: string): string | undefined => s.trim() || undefined
const list = (s: string): string[] | undefined => (words(s).length ? words(s) : undefined)

const definition = (v: Values): Schema["Directory"] => ({
	...(v.type === "ldap"
		? {ldap: list(v.ldap), base: text(v.base), user: text(v.user)}
		: {
				oidc: text(v.oidc),
				client: text(v.client),
				hosts: list(v.hosts),
				scopes: list(v.scopes),
				parameters: text(v.parameters)?.split(/\s*\n\s*/),
				"groups-claim": text(v["groups-claim"]),
			}),
	groups: v.groups.map(g => ({
		name: g.name.trim(),
		role: g.role,
		tags: mayBeLimited(g.role) ? list(g.tags) : undefined,
	})),
	"name-from": text(v["name-from"]),
	secret: text(v.secret),
	ca: text(v.ca),
	proxy: text(v.proxy),
})

const valuesOf = ({name, definition: d}: Directory): Values => ({
	...blank,
	...d,
	name,
	type: d.oidc ? "oidc" : "ldap",
	ldap: d.ldap?.join(", ") ?? "",
	hosts: d.hosts?.join(", ") ?? "",
	scopes: d.scopes?.join(", ") ?? "",
	parameters: d.parameters?.join("\n") ?? "",
	groups: d.groups.map(g => ({...g, tags: g.tags?.join(", ") ?? ""})),
})

function groupFields(f: Form<Values>) {
	const {groups, type} = f.values
	return (
		<>
			{groups.map((group, i) => {
				const g = new Form(group, change =>
					f.set({groups: groups.map((old, n) => (n === i ? {...old, ...change} : old))}),
				)
				return (
					<fieldset key={i}>
						{g.text("name", `Group ${i + 1}`, {
							required: true,
							placeholder: type === "ldap" ? "cn=ops,ou=groups,dc=example,dc=org" : "as in the claim",
						})}
						{g.select("role", `Role of group ${i + 1}`, roleChoices)}
						{mayBeLimited(group.role) && g.text("tags", `Tags of group ${i + 1}`, {placeholder: "all VMs"})}
						{groups.length > 1 && (
							<p>
								<Button look="quiet" run={() => f.set({groups: groups.filter((_, n) => n !== i)})}>
									Remove group {i + 1}
								</Button>
							</p>
						)}
					</fieldset>
				)
			})}
			<p>
				<Button run={() => f.set({groups: [...groups, blankGroup]})}>Add a group</Button>
			</p>
		</>
	)
}

const edit = (values: Values) =>
	dialog({
		title: values.name ? `Directory ${values.name}` : "New directory",
		yes: "Save",
		values,
		body: f => (
			<>
				{!values.name && f.text("name", "Name", {...asName, help: "The login page shows it."})}
				{f.select("type", "Type", [
					["ldap", "LDAP or Active Directory"],
					["oidc", "OpenID Connect"],
				])}
				{f.values.type === "ldap" ? (
					<>
						{f.text("ldap", "Servers", {
							required: true,
							placeholder: "ldaps://dc1.example.org",
							help: "With commas between them. ldap:// uses StartTLS.",
						})}
						{f.text("base", "Base DN", {required: true, placeholder: "dc=example,dc=org"})}
						{f.text("user", "Account for searches", {placeholder: "anonymous"})}
					</>
				) : (
					<>
						{f.text("oidc", "Issuer", {required: true, placeholder: "https://id.example.org"})}
						{f.text("client", "Client ID", {
							required: true,
							help: `Register ${location.origin}/v1/login/oidc/${f.values.name || "NAME"}/callback as its redirect address, and the same for each other node.`,
						})}
					</>
				)}
				{f.text("secret", "Name of the secret", {
					help: `It has the ${f.values.type === "ldap" ? "account's password" : "client's secret"}, and is set under Secrets.`,
				})}
				{groupFields(f)}
				{f.area("ca", "CA of the server", 2, {help: "In PEM format, if it is no public one."})}
				<details>
					<summary>More settings</summary>
					{f.text(
						"name-from",
						f.values.type === "ldap" ? "Attribute with the user's name" : "Claim with the user's name",
						{placeholder: f.values.type === "ldap" ? "uid or sAMAccountName" : "preferred_username"},
					)}
					{f.values.type === "oidc" && (
						<>
							{f.text("groups-claim", "Claim with the groups", {placeholder: "groups"})}
							{f.text("scopes", "Scopes", {placeholder: "profile, email, offline_access"})}
						</>
					)}
					{f.values.type === "oidc" &&
						f.text("hosts", "Other hosts", {
							help: "Those of the provider's endpoints, if they are not on the issuer's host.",
						})}
					{f.values.type === "oidc" &&
						f.area("parameters", "Parameters", 2, {
							placeholder: "prompt=consent",
							help: "NAME=VALUE for the authorization request, one on each line.",
						})}
					{f.text("proxy", "Proxy", {placeholder: "http://proxy:3128"})}
				</details>
			</>
		),
		submit: v => api("PUT /v1/logins/{name}", {name: v.name, body: definition(v)}).then(reportChange),
	})

async function reach(name: string, user?: string): Promise<void> {
	const found = await api("POST /v1/logins/{name}/test", {name, body: {user}})
	if (!found.user) say(`The directory ${name} answers.`)
	else if (!found.role) say(`${found.user} is in no group that has a role.`)
	else
		say(
			`${found.user} gets the role ${roleName(found.role as Role)}${found.tags ? ` for the tags ${found.tags.join(", ")}` : ""}.`,
		)
}

const test = ({name, definition}: Directory): Promise<unknown> =>
	definition.oidc
		? reach(name)
		: dialog({
				title: `Test the directory ${name}`,
				yes: "Test",
				values: {user: ""},
				body: f => f.text("user", "User to look up", {help: "Without one, the node only looks for the groups."}),
				submit: v => reach(name, text(v.user)),
			})

const remove = ({name}: Directory) =>
	warn(`Delete the directory ${name}?`, "The sessions and consoles of its users end, on all nodes.", "Delete", () =>
		api("DELETE /v1/logins/{name}", {name}).then(reportChange),
	)

export function Directories() {
	const directories = useLoad(() => api("GET /v1/logins"), [], 10_000)
	return (
		<Section
			title="Directories"
			actions={<Button run={() => edit(blank).then(directories.reload)}>New directory</Button>}
		>
			<Await from={directories}>
				{all => (
					<Table
						head={["Name", "Server", "Groups", "Problem", ""]}
						none="No directories"
						rows={all.map(d => [
							d.name,
							d.definition.oidc ?? d.definition.ldap?.join(", "),
							d.definition.groups.map(g => (
								<div>
									{g.name}: {roleName(g.role)} <Tags tags={g.tags} />
								</div>
							)),
							<Wrong>{d.problem}</Wrong>,
							<Buttons>
								<Button label={`Test ${d.name}`} run={() => test(d).finally(directories.reload)}>
									Test
								</Button>
								<Button label={`Edit ${d.name}`} run={() => edit(valuesOf(d)).then(directories.reload)}>
									Edit
								</Button>
								<Button label={`Delete ${d.name}`} run={() => remove(d).then(directories.reload)}>
									Delete
								</Button>
							</Buttons>,
						])}
					/>
				)}
			</Await>
			<Hint>Users of LDAP, Active Directory or an OpenID provider get the roles of their groups.</Hint>
		</Section>
	)
}
