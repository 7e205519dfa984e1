// Plays in a room that shares state, with the JavaScript clients of the last release and of this build, each through
// gateways of both. Prints "ok" once all is as it should be.
// Usage: mixture.mjs CLIENT URL CLIENT URL; the last release's, and this build's.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { pathToFileURL } from 'node:url'

const { WebSocket } = createRequire(new URL('../../../web/test/package.json', import.meta.url))('ws')
const [oldClient, oldGateway, newClient, newGateway] = process.argv.slice(2)

/** A player, with all that its client tells. */
async function enter (name, path, url) {
  const { connect } = await import(pathToFileURL(path).href)
  const p = { name, heard: [], errors: [], gaps: 0, bytes: 0, trouble: [], sockets: [] }
  class Socket extends WebSocket {
    constructor (...args) {
      super(...args)
      this.on('message', (data) => {
        p.bytes += data.byteLength
        p.frozen &&= this.isPaused
      })
      p.sockets.push(this)
    }
  }
  // A frozen page runs no timers until it reads again. Otherwise the client would rightly replace its silent connection.
  const env = {
    setTimeout (fn, ms) {
      const fire = () => { if (p.frozen) timer.id = setTimeout(fire, 10); else fn() }
      const timer = { id: setTimeout(fire, ms) }
      return timer
    },
    clearTimeout: (timer) => clearTimeout(timer?.id)
  }
  p.client = connect(url, { WebSocket: Socket, ...(path === newClient && { env }) })
  p.room = await p.client.join('tally', 'mixture')
  p.room.on('message', ({ text }) => {
    const { shared } = p.room
    p.heard.push(Number(text))
    if (shared && !(shared.count >= Number(text))) p.trouble.push(`hears ${text} and sees ${shared.count}`)
  })
  p.room.on('gap', () => { p.gaps += 1 })
  for (const event of ['rewound', 'left', 'failed', 'skipped', 'dropped']) p.room.on(event, (e) => p.trouble.push(`${event} ${JSON.stringify(e)}`))
  p.room.on('error', (e) => p.errors.push(String(e)))
  p.client.on('error', (e) => p.trouble.push(String(e)))
  return p
}

/** Waits until something is so. */
async function until (what, is) {
  for (const end = Date.now() + 60_000; !is(); await new Promise((resolve) => { setTimeout(resolve, 10) })) {
    const stand = () => all.map((p) => `${p.name}: heard ${p.heard.at(-1)}, sees ${p.room.shared?.count}, ${p.gaps} gaps, ${p.errors} ${p.trouble}`)
    if (Date.now() > end) throw new Error(`${what}: not yet\n${stand().join('\n')}`)
  }
}

const all = [await enter('new client, old gateway', newClient, oldGateway), await enter('new client, new gateway', newClient, newGateway),
  await enter('old client, old gateway', oldClient, oldGateway), await enter('old client, new gateway', oldClient, newGateway)]
await until('the clients see the room', () => all.every((p) => p.room.shared.count === 0))

let count = 0
for (let round = 1; round <= 5; round += 1) {
  for (const p of all) {
    p.room.send('play')
    count += 1
    await until(`all hear ${count}`, () => all.every((q) => q.heard.length === count && q.room.shared.count === count))
  }
  for (const p of all) assert.equal(p.room.shared.mine, round, p.name)
}
for (const p of all) assert.deepEqual(p.heard, Array.from({ length: count }, (_, i) => i + 1), p.name)

// One reads nothing for a while, and has all in the end.
const slow = all[0]
const others = all.filter((p) => p !== slow)
for (const socket of slow.sockets) socket.pause()
slow.frozen = true
for (let i = 0; i < 30; i += 1) {
  others.at(-1).room.send('bulk')
  count += 1
  await until(`the others hear ${count}`, () => others.every((p) => p.heard.length === count))
}
for (const socket of slow.sockets) socket.resume()
await until('the slow one catches up', () => slow.heard.length === count && slow.room.shared.count === count)
assert.deepEqual(slow.room.shared, all[1].room.shared)
assert.ok(slow.bytes < 0.9 * all[1].bytes, `the slow one was spared no state: ${slow.bytes} of ${all[1].bytes} bytes`)

for (const p of all) assert.deepEqual([p.trouble, p.errors, p.gaps], [[], [], 0], p.name)
for (const p of all) await p.room.leave()
console.log('ok')
process.exit(0)
