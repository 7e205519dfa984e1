// Plays in a ledger room with a JavaScript client that it is given, until standard
// input ends; then waits until all inputs are durable and tells how it went, as JSON.
// Usage: player.mjs CLIENT ROOM URL...; CLIENT is the path of a limpet.js.
import { pathToFileURL } from 'node:url'

const [path, name, ...urls] = process.argv.slice(2)
const { connect } = await import(pathToFileURL(path).href)

const client = connect(urls)
const room = await client.join('ledger', name)
const told = { sent: 0, left: '', closed: '', skipped: 0, failed: 0, gaps: 0 }
room.on('left', ({ reason }) => { told.left = reason })
room.on('skipped', () => { told.skipped += 1 })
room.on('failed', () => { told.failed += 1 })
room.on('gap', () => { told.gaps += 1 })
client.on('closed', ({ reason }) => { told.closed = reason })
let durable = 0
room.on('ack', (ack) => { durable = ack.durable })

const play = setInterval(() => { told.sent += 1; room.send({ c: 'js', n: told.sent }) }, 100)
console.log('playing')
process.stdin.resume()
process.stdin.on('end', () => {
  clearInterval(play)
  setInterval(() => {
    if (durable < told.sent && !told.left && !told.closed) return
    console.log(JSON.stringify(told))
    process.exit(0)
  }, 20)
})
