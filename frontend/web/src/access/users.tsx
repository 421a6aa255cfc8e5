import {api, type Schema} from "../api"
import {roleName, words} from "../format"
import type {Role} from "../state"
import {dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, Head, Table, Tags} from "../ui/parts"
import {reportChange} from "./change"
import {Directories} from "./directories"
import {Secrets} from "./secrets"
import {roleChoices, Tokens} from "./tokens"

type User = Schema["User"]

interface Rights {
	role: Role
	tags: string
}

const mayBeLimited = (role: Role): boolean => role === "view" || role === "operate"
const tagsOf = (v: Rights): string[] | undefined => mayBeLimited(v.role) && words(v.tags).length ? words(v.tags) : undefined

const rights = (f: Form<Rights>) => <>
	{f.select("role", "Role", roleChoices)}
	{mayBeLimited(f.values.role) && f.text("tags", "Only VMs with one of these tags", {placeholder: "all VMs"})}
</>

const add = () => dialog({
	title: "New user", yes: "Add", values: {name: "", password: "", role: "view" as Role, tags: ""},
	body: f => <>
		{f.text("name", "Name", {...asName, pattern: "[A-Za-z0-9_][A-Za-z0-9._+@\\-]*", title: `${asName.title}, or a mail address`})}
		{f.text("password", "First password", {
			type: "password", autocomplete: "new-password", pattern: ".{12,}", maxLength: 256, title: "At least 12 characters",
			help: "At least 12 characters. Leave it empty to have one generated and shown once.",
		})}
		{rights(f)}
	</>,
	submit: async v => reportChange(await api("POST /v1/users", {body: {name: v.name, password: v.password || undefined, role: v.role, tags: tagsOf(v)}}), v.name),
})

const edit = ({name, role, tags, totp}: User) => dialog({
	title: `Edit the user ${name}`, yes: "Save", values: {role, tags: tags?.join(", ") ?? "", password: false, totp: false},
	body: f => <>{rights(f)}{f.check("password", "Generate a new password, which ends the user's sessions and tokens")}{totp && f.check("totp", "Turn two-factor authentication off")}</>,
	submit: async v => reportChange(await api("PATCH /v1/users/{name}", {name, body: {role: v.role, tags: tagsOf(v), "all-vms": !tagsOf(v), "new-password": v.password, "reset-totp": v.totp}}), name),
})

const remove = ({name}: User) => warn(`Delete the user ${name}?`, "The user's sessions, consoles and tokens end at once, on all nodes.", "Delete",
	() => api("DELETE /v1/users/{name}", {name}).then(reportChange))

export function UsersView() {
	const users = useLoad(() => api("GET /v1/users"), [], 10_000)
	return <>
		<Head title="Users"><Buttons><Button run={() => add().then(users.reload)}>New user</Button></Buttons></Head>
		<section><Await from={users}>{all => <Table head={["Name", "Role", "VMs", "Two-factor", ""]} rows={all.map(u => [
			u.name, roleName(u.role), u.tags?.length ? <Tags tags={u.tags}/> : u.role === "monitor" ? "none" : "all", u.totp ? "TOTP" : "no", <Buttons>
				<Button label={`Edit ${u.name}`} run={() => edit(u).then(users.reload)}>Edit</Button><Button label={`Delete ${u.name}`} run={() => remove(u).then(users.reload)}>Delete</Button>
			</Buttons>,
		])}/>}</Await></section>
		{/* They come with the users, so that no button moves under the pointer. */}
		{(users.data || users.error) && <><Tokens changes={users.data}/><Secrets/><Directories/></>}
	</>
}
