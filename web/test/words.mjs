// The sample Words on two phones: a match that outlasts its pages, the daily reward, and a guild.
//   LIMPET_URL=http://127.0.0.1:8080/ node words.mjs
import assert from 'node:assert/strict';
import { launch } from './chromium.mjs';
import { fits, openPhone } from './touch.mjs';
import { visit } from './visit.mjs';

const url = process.env.LIMPET_URL ?? 'http://127.0.0.1:8080/', guild = `g${Date.now().toString(36)}`;
const browser = await launch(), errors = [];

const press = (page, name) => page.getByRole('button', { name, exact: true }).first().tap();
const sees = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
const rack = async (page) => (await page.locator('#rack button').allTextContents()).join('');

async function match(ann, bob) {
  await press(bob, 'Challenge'); // the link has filled in her ID
  await sees(bob, 'Your turn');
  const word = (await rack(bob)).slice(0, 2);
  await bob.fill('[name=word]', '!');
  await press(bob, 'Play');
  await sees(bob, 'you lack a letter');
  await bob.fill('[name=word]', word);
  await press(bob, 'Play');
  await sees(bob, 'Their turn');

  await sees(ann, 'Your turn');
  await fits(ann, 'words-list');
  await press(ann, 'Open');
  await ann.locator('#words').getByText(word).waitFor();
  const dealt = await rack(ann), context = ann.context();
  assert.equal(dealt.length, 7);
  await fits(ann, 'words-match');
  await ann.close();

  ann = await context.newPage();
  await visit(ann, url);
  await press(ann, 'Open');
  await ann.locator('#rack button').first().waitFor();
  assert.equal(await rack(ann), dealt);
  await press(bob, 'Resign');
  await sees(ann, '125 gold, 1 won');
  for (const page of [ann, bob]) await page.locator('#matches:visible #list:empty').waitFor();
  return ann;
}

async function hall(ann, bob) {
  await press(ann, 'Guild');
  await ann.fill('[name=guild]', guild);
  await press(ann, 'Join or found');
  await press(ann, 'Deposit');
  await sees(ann, `${guild} has 10 gold`);
  for (let i = 1; i <= 21; i++) {
    await ann.fill('[name=text]', `line <b>${i}</b>`);
    await ann.press('[name=text]', 'Enter');
  }
  await sees(ann, 'line <b>21</b>');

  await press(bob, 'Guild');
  await bob.fill('[name=guild]', guild);
  await bob.locator('#found li', { hasText: guild }).getByRole('button').tap();
  await press(bob, 'Older lines');
  await sees(bob, 'line <b>1</b>');
  await ann.locator('#roster li', { hasText: 'Guest' }).getByText('Award').tap();
  await sees(bob, '110 gold');
  await fits(ann, 'words-guild');
  await press(ann, 'Expel');
  await sees(bob, 'you were expelled');
}

try {
  const first = await openPhone(browser, url, errors);
  first.context().on('dialog', (dialog) => dialog.accept());
  const [bob] = await Promise.all([first.context().waitForEvent('page'), first.getByText('Add a second player').tap()]);
  await bob.locator('#matches').waitFor();
  const ann = await match(first, bob);
  await press(ann, 'Daily reward');
  await sees(ann, '135 gold');
  await hall(ann, bob);
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
}
