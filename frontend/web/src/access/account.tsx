// The user's own password, one-time codes and tokens.
import {api} from "../api"
import {moment, roleName} from "../format"
import {may} from "../state"
import {chooseTheme, chosenTheme, type Theme, themes} from "../theme"
import {dialog, inform} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Await, Button, Buttons, Facts, Head, Hint, Section} from "../ui/parts"
import {Usage} from "../vm/owner"
import {reportChange, Secret} from "./change"
import {Sessions} from "./sessions"
import {Tokens} from "./tokens"

const present = {type: "password", required: true, autocomplete: "current-password"} as const
const fresh = {...present, autocomplete: "new-password"} as const

const changePassword = () =>
	dialog({
		title: "Change your password",
		yes: "Change",
		values: {password: "", new: "", again: ""},
		body: f => (
			<>
				{f.text("password", "Current password", present)}
				{f.text("new", "New password", {
					...fresh,
					pattern: ".{12,}",
					title: "At least 12 characters",
					help: "At least 12 characters.",
				})}
				{f.text("again", "New password again", {...fresh, help: "You log in again afterwards."})}
			</>
		),
		async submit({again, ...body}) {
			if (again !== body.new) throw new Error("New password again: it is not the same.")
			reportChange(await api("PUT /v1/session/password", {body}))
			say("Your password is changed.")
		},
	})

async function setTOTP(on: boolean): Promise<void> {
	const proposed = on ? await api("POST /v1/session/totp") : undefined
	await dialog({
		title: `Turn two-factor authentication ${on ? "on" : "off"}`,
		yes: on ? "Turn on" : "Turn off",
		values: {password: "", code: ""},
		body: f => (
			<>
				{proposed && (
					<>
						<p>
							Enter this key into an authenticator app, or <a href={proposed.uri}>open it in one</a>.
						</p>
						<Secret text={proposed.secret} />
					</>
				)}
				{f.text("code", "One-time code", {required: true, autocomplete: "one-time-code"})}
				{f.text("password", "Current password", present)}
			</>
		),
		submit: v =>
			api("PUT /v1/session/totp", {
				body: {password: v.password, code: v.code.replace(/\s/g, ""), secret: proposed?.secret},
			}).then(reportChange),
	})
}

async function showSessionToken(): Promise<void> {
	const {token} = await api("POST /v1/session/token")
	await inform(
		"Token for ringoctl",
		<>
			<Secret text={token} />
			<Hint>
				Give it to <code>ringoctl login</code> for this node. It ends with this session.
			</Hint>
		</>,
	)
}

function Quota() {
	const usage = useLoad(() => api("GET /v1/session/quota"))
	return (
		<Section title="Quota">
			<Await from={usage}>
				{u => (u.quota.vcpus ? <Usage {...u} /> : <Hint>You have none, so you create no VMs.</Hint>)}
			</Await>
		</Section>
	)
}

const Appearance = () => (
	<Section title="Appearance">
		<label class="check">
			<span>Theme in this browser</span>
			<select onChange={e => chooseTheme(e.currentTarget.value as Theme)}>
				{Object.entries(themes).map(([id, label]) => (
					<option value={id} selected={id === chosenTheme()}>
						{label}
					</option>
				))}
			</select>
		</label>
	</Section>
)

export function AccountView() {
	const session = useLoad(() => api("GET /v1/session"))
	return (
		<>
			<Head title="My account" />
			<Await from={session}>
				{s => (
					<>
						{s["needs-totp"] && <Hint>You must set up two-factor authentication before anything else.</Hint>}
						<Section
							title={s.user}
							actions={
								s.directory ? (
									<Button run={showSessionToken}>Token for ringoctl</Button>
								) : (
									<Buttons>
										<Button run={() => changePassword().then(session.reload)}>Change password</Button>
										<Button
											run={() => setTOTP(!s.totp).then(s["needs-totp"] ? () => location.reload() : session.reload)}
										>
											{s.totp ? "Turn two-factor off" : "Set up two-factor"}
										</Button>
									</Buttons>
								)
							}
						>
							<Facts
								list={[
									["Role", s.groups?.length && s.role !== "administer" ? "Those of the groups" : roleName(s.role)],
									["Access", s.role === "none" && "None. Ask an administrator for a role, then reload this page."],
									["Groups", s.groups?.join(", ")],
									["Rights", s.role !== "administer" && s.rights?.join(", ")],
									["Limited to VMs with the tags", s.tags?.join(", ")],
									s.directory
										? ["Directory", s.directory]
										: ["Two-factor authentication", s.totp ? "on (TOTP)" : "off"],
									["Session ends by", s.expires && moment(s.expires)],
								]}
							/>
						</Section>
						<Appearance />
						{may("create") && !may("administer") && <Quota />}
						{!s["needs-totp"] && <Sessions user={s.user} />}
						{!s.directory && !s["needs-totp"] && <Tokens user={s.user} changes={s} />}
					</>
				)}
			</Await>
		</>
	)
}
