// The text that precedes each login.
import {api} from "../api"
import {storeNodeKey} from "../node/nodekey"
import {dialog} from "../ui/dialog"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Section} from "../ui/parts"

const edit = (banner: string) =>
	dialog({
		title: "Login banner",
		yes: "Save",
		wide: true,
		values: {banner},
		body: f =>
			f.area("banner", "Text", 8, {
				help: "Plain text, shown before a login: on this page, at the serial console and by ringoctl login. Empty: none.",
			}),
		submit: v => storeNodeKey("banner", v.banner),
	})

export function LoginBanner() {
	const banner = useLoad(() => api("GET /v1/login/banner"), [useEvents("settings")])
	const text = banner.data?.text
	return (
		<Section
			title="Login banner"
			actions={
				text !== undefined && (
					<Admin label="Edit the login banner" run={() => edit(text)}>
						Edit
					</Admin>
				)
			}
		>
			<Await from={banner}>{b => (b.text ? <p class="banner">{b.text}</p> : <p class="none">There is none.</p>)}</Await>
		</Section>
	)
}
