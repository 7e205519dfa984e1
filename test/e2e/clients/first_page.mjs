// Plays the page of docs/tutorial/first-game.md in two windows of a real Chromium: one pulls, and the
// other sees who has won. Usage: first_page.mjs URL
import { launch } from '../../../web/test/chromium.mjs'

const browser = await launch()
try {
  const [ann, bob] = await Promise.all([open(), open()])
  const won = () => /^(1 : 0|0 : 1),/.test(document.querySelector('#score').textContent)
  for (const end = Date.now() + 30_000; !await bob.evaluate(won);) {
    if (Date.now() > end) throw new Error(`nobody has won; Bob sees ${await bob.innerHTML('body')}`)
    await ann.evaluate(() => document.querySelector('#pull').click())
  }
  await ann.waitForFunction(won)
} finally {
  await browser.close()
}

async function open() {
  const page = await (await browser.newContext()).newPage()
  page.on('pageerror', (err) => { console.error(err); process.exitCode = 1 })
  await page.goto(process.argv[2])
  await page.waitForFunction(() => document.querySelector('#score').textContent.startsWith('0 : 0, you pull to the '))
  return page
}
