// Moves two players between the rooms of test/programs/quay, and fails if either sees anything unexpected.
// Usage: quay.mjs URL...
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../web/client/limpet.js'

async function join() {
  const room = await connect(process.argv.slice(2)).join('quay', 'a')
  const unread = []
  room.on('message', (m) => unread.push(m.text))
  room.on('left', ({ reason }) => assert.fail(`left ${room.id}: ${reason}`))
  return { room, unread }
}
const players = [await join(), await join()]

/** Sends inputs, and checks each player's next messages and room. */
async function step(inputs, messages, id) {
  console.log(inputs)
  for (const input of inputs) players[0].room.send(input)
  for (const { room, unread } of players) {
    while (unread.length < messages.length) await sleep(10)
    for (const want of messages) assert.match(unread.shift(), want)
    assert.match(room.id, id)
    assert.equal(room.shared.room, room.id)
  }
}

await step(['go quay/b refuse', 'waited'], [/^failed: refused$/, /^waited$/], /^quay\/a$/)
await step(['go quay/c go quay/a', 'discarded'], [/^welcome from quay\/c$/], /^quay\/a$/)
await step(['go quay/d'], [/^welcome from quay\/a$/], /^quay\/d$/)
for (let n = 0; n < 6; n++) await step(['go quay'], [/^welcome from /], /^quay\//)
await step(['arrived'], [/^arrived$/], /^quay\//)
process.exit(0)
