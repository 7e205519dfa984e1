// Joins a room and tells what operators do, a JSON line for each event.
// Usage: listen.mjs KIND NAME TOKEN URL...
import { connect } from '../../../web/client/limpet.js'

const [kind, name, token, ...urls] = process.argv.slice(2)
const tell = (event) => (value) => console.log(JSON.stringify({ event, ...value }))

const client = connect(urls, { token })
client.on('closed', tell('closed'))
const room = await client.join(kind, name)
room.on('notice', tell('notice'))
tell('joined')({})
