import {api, type Schema} from "../api"
import {GiB, MiB, moment, roleName, size, words} from "../format"
import {may} from "../state"
import {resources} from "../storage/resources"
import {dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, Head, Table, Tags} from "../ui/parts"
import {LoginBanner} from "./banner"
import {reportChange} from "./change"
import {Directories} from "./directories"
import {GroupsAndRoles} from "./groups"
import {Secrets} from "./secrets"
import {Sessions} from "./sessions"
import {roleChoices, Tokens} from "./tokens"

type User = Schema["User"]
type Role = User["role"]

interface Rights {
	role: Role
	tags: string
	creates: boolean
	vcpus: string
	memory: number
	space: number
	networks: string[]
}

const mayBeLimited = (role: Role): boolean => role === "view" || role === "operate" || role === "own"
// A user without a role can be an owner through a group.
const mayHaveQuota = (role: Role): boolean => role === "own" || role === "none"
const tagsOf = (v: Rights): string[] | undefined =>
	mayBeLimited(v.role) && words(v.tags).length ? words(v.tags) : undefined

const rightsOf = ({role = "view", tags, quota}: Partial<User>): Rights => ({
	role,
	tags: tags?.join(", ") ?? "",
	creates: !!quota,
	vcpus: String(quota?.vcpus ?? 8),
	memory: quota?.memory ?? 16 * GiB,
	space: quota?.space ?? 200 * GiB,
	networks: quota?.networks ?? [],
})

// Unset fields are left out, because an older node of the cluster refuses
// fields that it does not know.
const quotaOf = (v: Rights): User["quota"] =>
	mayHaveQuota(v.role) && v.creates
		? {vcpus: +v.vcpus, memory: v.memory, space: v.space, networks: v.networks}
		: undefined

function quota(f: Form<Rights>, all: string[]) {
	const {networks} = f.values
	return (
		<fieldset>
			<legend>Quota</legend>
			{f.check("creates", "May create VMs from the templates that have one of the tags")}
			{f.values.creates && (
				<>
					<div class="pair">
						{f.number("vcpus", "vCPUs", 1, 100000, {required: true})}
						{f.size("memory", "Memory", MiB, {required: true})}
						{f.size("space", "Disk space", MiB, {required: true})}
					</div>
					{[...new Set([...all, ...networks])].map(name => (
						<label key={name} class="check">
							<input
								type="checkbox"
								checked={networks.includes(name)}
								onChange={e =>
									f.set({networks: e.currentTarget.checked ? [...networks, name] : networks.filter(n => n !== name)})
								}
							/>
							<span>Network {name}</span>
						</label>
					))}
				</>
			)}
		</fieldset>
	)
}

const rights = (f: Form<Rights>, networks: string[]) => (
	<>
		{f.select("role", "Role", [...roleChoices, ["none", "None: only the roles of the user's groups"]])}
		{mayBeLimited(f.values.role) &&
			f.text(
				"tags",
				"Only VMs with one of these tags",
				f.values.role === "own" ? {required: true} : {placeholder: "all VMs"},
			)}
		{mayHaveQuota(f.values.role) && may("administer") && quota(f, networks)}
	</>
)

const add = (networks: string[]) =>
	dialog({
		title: "New user",
		yes: "Add",
		values: {name: "", password: "", ...rightsOf({})},
		body: f => (
			<>
				{f.text("name", "Name", {
					...asName,
					pattern: "[A-Za-z0-9_][A-Za-z0-9._+@\\-]*",
					title: `${asName.title}, or a mail address`,
				})}
				{f.text("password", "First password", {
					type: "password",
					autocomplete: "new-password",
					pattern: ".{12,}",
					maxLength: 256,
					title: "At least 12 characters",
					help: "At least 12 characters. Leave it empty to have one generated and shown once.",
				})}
				{rights(f, networks)}
			</>
		),
		submit: async v =>
			reportChange(
				await api("POST /v1/users", {
					body: {name: v.name, password: v.password || undefined, role: v.role, tags: tagsOf(v), quota: quotaOf(v)},
				}),
				v.name,
			),
	})

const day = 86_400_000,
	never = "0001-01-01T00:00:00Z"
const expired = ({expires}: User): boolean => !!expires && Date.parse(expires) <= Date.now()
const statusOf = (u: User): string =>
	u.disabled ? "disabled" : expired(u) ? "expired" : u.expires ? `until ${moment(u.expires)}` : "enabled"

const isOnlyMember = (u: User): boolean => u.role === "none" && !!u.groups?.length

// vmsOf says which VMs a user without tags sees.
function vmsOf(u: User): string {
	if (isOnlyMember(u)) return "by groups"
	return u.role === "monitor" || u.role === "none" ? "none" : "all"
}

function edit(user: User, networks: string[]) {
	const {name, totp, expires} = user,
		required = !!user["require-totp"],
		lastDay = expires ? moment(Date.parse(expires) - 1000).slice(0, 10) : ""
	return dialog({
		title: `Edit the user ${name}`,
		yes: "Save",
		values: {...rightsOf(user), password: false, totp: false, enabled: !user.disabled, required, lastDay},
		body: f => (
			<>
				{rights(f, networks)}
				{f.check("enabled", "Enabled")}
				{f.text("lastDay", "Expires after", {type: "date", field: "expires"})}
				{f.check("required", "Require two-factor authentication")}
				{f.check("password", "Generate a new password, which ends the user's sessions and tokens")}
				{totp && f.check("totp", "Turn two-factor authentication off")}
			</>
		),
		submit: async v =>
			reportChange(
				await api("PATCH /v1/users/{name}", {
					name,
					body: {
						role: v.role,
						tags: tagsOf(v),
						"all-vms": !tagsOf(v),
						"new-password": v.password,
						"reset-totp": v.totp,
						quota: quotaOf(v) ?? (user.quota && {}),
						...(v.enabled === !!user.disabled && {disabled: !v.enabled}),
						...(v.required !== required && {"require-totp": v.required}),
						...(v.lastDay !== lastDay && {
							expires: v.lastDay ? new Date(Date.parse(`${v.lastDay}T00:00:00`) + day).toISOString() : never,
						}),
					},
				}),
				name,
			),
	})
}

const remove = ({name}: User) =>
	warn(
		`Delete the user ${name}?`,
		"The user's sessions, consoles and tokens end at once, on all nodes.",
		"Delete",
		() => api("DELETE /v1/users/{name}", {name}).then(reportChange),
	)

export function UsersView() {
	const users = useLoad(() => api("GET /v1/users"), [], 10_000)
	return (
		<>
			<Head title="Users">
				<Buttons>
					<Button
						run={() =>
							resources()
								.then(r => add(r.networks))
								.then(users.reload)
						}
					>
						New user
					</Button>
				</Buttons>
			</Head>
			<section>
				<Await from={users}>
					{all => (
						<Table
							head={["Name", "Role", "VMs", "Groups", "Quota", "Two-factor", "Status", ""]}
							rows={all.map(u => [
								u.name,
								isOnlyMember(u) ? "By groups" : roleName(u.role),
								u.tags?.length ? <Tags tags={u.tags} /> : vmsOf(u),
								u.groups?.join(", "),
								u.quota &&
									`${u.quota.vcpus} vCPUs, ${size(u.quota.memory ?? 0)} memory, ${size(u.quota.space ?? 0)} space`,
								u.totp ? "TOTP" : u["require-totp"] ? "required" : "no",
								statusOf(u),
								<Buttons>
									<Button
										label={`Edit ${u.name}`}
										run={() =>
											resources()
												.then(r => edit(u, r.networks))
												.then(users.reload)
										}
									>
										Edit
									</Button>
									<Button label={`Delete ${u.name}`} run={() => remove(u).then(users.reload)}>
										Delete
									</Button>
								</Buttons>,
							])}
						/>
					)}
				</Await>
			</section>
			{/* They come with the users, so that no button moves under the pointer. */}
			{(users.data || users.error) && (
				<>
					{users.data && <GroupsAndRoles users={users.data} changed={users.reload} />}
					<Sessions />
					{may("administer") && (
						<>
							<Tokens changes={users.data} />
							<Secrets />
							<Directories />
							<LoginBanner />
						</>
					)}
				</>
			)}
		</>
	)
}
