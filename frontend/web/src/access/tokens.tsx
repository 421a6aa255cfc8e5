import {api, type Schema} from "../api"
import {moment, words} from "../format"
import {hasPartOf, may, type Role, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {Await, Button, Section, Table, Tags} from "../ui/parts"
import {reportChange, showOnce} from "./change"

export const roleChoices: [Role, string][] = [
	["monitor", "Monitor: metrics and health"],
	["view", "Viewer: sees everything but users"],
	["operate", "Operator: start, stop, consoles"],
	["own", "Owner: also revert, restore, create from templates"],
	["administer", "Administrator: everything"],
]

const create = () =>
	dialog({
		title: "New API token",
		yes: "Create",
		values: {name: "", role: (may("view") ? "view" : "monitor") as Role | "export", days: "90", tags: ""},
		body: f => (
			<>
				{f.text("name", "Name", {required: true, maxLength: 63, help: "For lists and the audit log."})}
				{f.select("role", "Role", [
					...roleChoices.filter(([role]) => hasPartOf(role)),
					...(may("administer") ? [["export", "Export: replication of VMs"] as const] : []),
				])}
				{f.values.role === "export" && f.text("tags", "Only VMs with one of these tags", {placeholder: "all VMs"})}
				{f.number("days", "Valid for days", 1, 3650, {required: true})}
			</>
		),
		submit: async v =>
			showOnce(
				`Token ${v.name}`,
				(
					await api("POST /v1/tokens", {
						body: {...v, days: +v.days, tags: v.role === "export" && v.tags ? words(v.tags) : undefined},
					})
				).token,
			),
	})

const revoke = ({id, name}: Schema["ListedToken"]) =>
	warn(`Revoke the token ${name ?? id}?`, "Programs that use it are refused at once.", "Revoke", () =>
		api("DELETE /v1/tokens/{id}", {id}).then(reportChange),
	)

// Tokens lists a user's tokens, or all tokens that the node returns. It reloads
// them when changes gets a new value.
export function Tokens({user, changes}: {user?: string; changes?: unknown}) {
	const tokens = useLoad(() => api("GET /v1/tokens"), [changes])
	return (
		<Section
			title="API tokens"
			actions={!state.session?.directory && <Button run={() => create().then(tokens.reload)}>New token</Button>}
		>
			<Await from={tokens}>
				{all => (
					<Table
						head={["Name", "User", "Role", "Created", "Expires", ""]}
						none="There are no tokens."
						rows={all
							.filter(t => !user || t.user === user)
							.map(t => [
								t.name ?? t.id,
								t.user,
								<>
									{t.role}
									<Tags tags={t.tags} />
								</>,
								<time>{moment(t.created)}</time>,
								<time>{moment(t.expires)}</time>,
								<Button label={`Revoke ${t.name ?? t.id}`} run={() => revoke(t).then(tokens.reload)}>
									Revoke
								</Button>,
							])}
					/>
				)}
			</Await>
		</Section>
	)
}
