// Plays the first release's demo in two windows of a real Chromium: one moves, and the other sees it.
// Usage: released_page.mjs URL
import { launch } from '../../../web/test/chromium.mjs'

const browser = await launch()
try {
  const [ann, bob] = await Promise.all(['ann', 'bob'].map(open))
  const place = () => window.limpetDemo.players.find((p) => p.name === 'ann')
  const from = await bob.evaluate(place)
  for (const key of from.x > 1000 ? ['ArrowLeft', 'ArrowUp'] : ['ArrowRight', 'ArrowDown']) await ann.keyboard.down(key)
  await bob.waitForFunction(({ x, y }) => {
    const ann = window.limpetDemo.players.find((p) => p.name === 'ann')
    return Math.hypot(ann.x - x, ann.y - y) > 100
  }, from)
} finally {
  await browser.close()
}

async function open (name) {
  const page = await (await browser.newContext()).newPage()
  page.on('pageerror', (err) => { console.error(err); process.exitCode = 1 })
  await page.goto(`${process.argv[2]}#pool`)
  await page.fill('#name', name)
  await page.click('#play')
  await page.waitForFunction(() => window.limpetDemo.own && ['ann', 'bob'].every((name) => window.limpetDemo.players.some((p) => p.name === name)))
  return page
}
