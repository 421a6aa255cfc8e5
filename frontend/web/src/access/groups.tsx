// Local groups, and the custom roles that they can give.
import {api, type Schema} from "../api"
import {roleName, sentence, words} from "../format"
import {dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, Section, Table, Tags} from "../ui/parts"
import {reportChange} from "./change"

type Group = Schema["Group"]
type Role = Schema["Role"]
type Roles = Schema["Roles"]

const valuesOf = ({name = "", role = "view", tags, members, comment = ""}: Partial<Group>) => ({
	name,
	role,
	tags: tags?.join(", ") ?? "",
	members: members?.join(", ") ?? "",
	comment,
})

const groupFields = (f: Form<ReturnType<typeof valuesOf>>, {roles}: Roles, users: string[]) => (
	<>
		{f.select(
			"role",
			"Role",
			roles.map(r => [r.name, roleName(r.name)] as const),
		)}
		{f.text("tags", "Only VMs with one of these tags", {placeholder: "all VMs"})}
		{f.several("members", "Members", users)}
		{f.text("comment", "Comment", {maxLength: 255})}
	</>
)

const addGroup = (roles: Roles, users: string[]) =>
	dialog({
		title: "New group",
		yes: "Add",
		values: valuesOf({}),
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{groupFields(f, roles, users)}
			</>
		),
		submit: v =>
			api("POST /v1/groups", {body: {...v, tags: words(v.tags), members: words(v.members)}}).then(reportChange),
	})

// editGroup sends only who joins and leaves, so that it does not undo what somebody else has changed meanwhile.
const editGroup = (group: Group, roles: Roles, users: string[]) =>
	dialog({
		title: `Edit the group ${group.name}`,
		yes: "Save",
		values: valuesOf(group),
		body: f => groupFields(f, roles, users),
		submit({role, comment, ...v}) {
			const tags = words(v.tags)
			const [before, after] = [group.members ?? [], words(v.members)]
			const add = after.filter(name => !before.includes(name))
			const remove = before.filter(name => !after.includes(name))
			const body = {role, comment, tags, "all-vms": !tags.length, add, remove}
			return api("PATCH /v1/groups/{name}", {name: group.name, body}).then(reportChange)
		},
	})

const removeGroup = ({name}: Group) =>
	warn(`Delete the group ${name}?`, "Its members stay, and lose its role at once.", "Delete", () =>
		api("DELETE /v1/groups/{name}", {name}).then(reportChange),
	)

const editRole = (all: Roles, role?: Role) =>
	dialog({
		title: role ? `Edit the role ${role.name}` : "New role",
		yes: role ? "Save" : "Add",
		wide: true,
		values: {name: role?.name ?? "", rights: role?.rights.join(", ") ?? "", comment: role?.comment ?? ""},
		body: f => (
			<>
				{!role && f.text("name", "Name", asName)}
				{f.several(
					"rights",
					"Rights",
					all.rights.map(r => [r.name, sentence(r.text)] as const),
					{help: "Every custom role also sees what a viewer sees. A group gives it to users."},
				)}
				{f.text("comment", "Comment", {maxLength: 255})}
			</>
		),
		submit({name, rights, comment}) {
			if (!role && all.roles.some(r => r.name === name)) throw new Error(`Name: there is a role ${name} already.`)
			return api("PUT /v1/roles/{name}", {name, body: {rights: words(rights), comment}}).then(reportChange)
		},
	})

const removeRole = ({name}: Role) =>
	warn(`Delete the role ${name}?`, "No group can give it any more.", "Delete", () =>
		api("DELETE /v1/roles/{name}", {name}).then(reportChange),
	)

// GroupsAndRoles calls changed after a change that the list of users shows.
export function GroupsAndRoles({users, changed}: {users: Schema["User"][]; changed(): void}) {
	const loaded = useLoad(() => Promise.all([api("GET /v1/groups"), api("GET /v1/roles")]), [users])
	const names = users.map(u => u.name)
	const button = (text: string, label: string, run: () => Promise<unknown>) => (
		<Button label={label} run={() => run().then(changed)}>
			{text}
		</Button>
	)
	const roles = loaded.data?.[1]
	return (
		<>
			<Section title="Groups" actions={roles && button("New group", "New group", () => addGroup(roles, names))}>
				<Await from={loaded}>
					{([groups, roles]) => (
						<Table
							head={["Name", "Role", "VMs", "Members", "Comment", ""]}
							none="There are no groups. A group gives a role to several users."
							rows={groups.map(g => [
								g.name,
								roleName(g.role),
								g.tags?.length ? <Tags tags={g.tags} /> : "all",
								g.members?.join(", "),
								g.comment,
								<Buttons>
									{button("Edit", `Edit the group ${g.name}`, () => editGroup(g, roles, names))}
									{button("Delete", `Delete the group ${g.name}`, () => removeGroup(g))}
								</Buttons>,
							])}
						/>
					)}
				</Await>
			</Section>
			{roles && (
				<Section title="Roles" actions={button("New role", "New role", () => editRole(roles))}>
					<Table
						head={["Name", "Rights", "Groups", "Comment", ""]}
						none="There are only the built-in roles."
						rows={roles.roles
							.filter(r => !r["built-in"])
							.map(r => [
								r.name,
								r.rights.join(", "),
								r.groups?.join(", "),
								r.comment,
								<Buttons>
									{button("Edit", `Edit the role ${r.name}`, () => editRole(roles, r))}
									{button("Delete", `Delete the role ${r.name}`, () => removeRole(r))}
								</Buttons>,
							])}
					/>
				</Section>
			)}
		</>
	)
}
