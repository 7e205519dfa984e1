// The panels that show the player's profile: items, offers, other players and messages.
import type { LimpetError, Room } from './client/limpet.js';
import { overlay } from './connection.js';
import { colorOf } from './field.js';
import { $, once } from './hud.js';
import { constants, type Card, type Items } from './limpet-kinds.js';

/** Creates an element. Strings become text, so that players cannot inject HTML. */
export function element(tag: string, properties: object, ...children: (Node | string)[]) {
  const e = Object.assign(document.createElement(tag), properties);
  e.append(...children);
  return e;
}

const refused = (err: LimpetError) => overlay.say(`Sorry, ${err.text}.`);
const count = (n: number, item: string) => (n ? [`${n} ${item}${n > 1 ? 's' : ''}`] : []);
const list = ({ shells, pearls }: Items) => [...count(shells, 'shell'), ...count(pearls, 'pearl')].join(' and ') || 'nothing';
const summary = (cards: Card[]) => cards.map(({ user, name }) => `${user} ${name}`).join();

/** Shows a profile from now on. Returns a function that takes the players nearby. */
export function showProfile(profile: Room<'profile'>) {
  let chosen: Card | undefined, nearby: Card[] = [];

  const chip = (card: Card) => element('button', { className: 'chip', style: `--color: ${colorOf(card)}`, onclick: () => choose(card) }, card.name);

  function listPeople() {
    const people = chosen && !nearby.some(({ user }) => user === chosen?.user) ? [...nearby, chosen] : nearby;
    $('people').replaceChildren(...people.map((card) => Object.assign(chip(card), { ariaPressed: String(card.user === chosen?.user) })));
    $('alone').hidden = people.length > 0;
  }

  function choose(card: Card) {
    chosen = { ...card };
    $('contact').hidden = false;
    $('presence').textContent = card.name;
    listPeople();
    void showPresence();
  }

  async function showPresence() {
    if (!chosen || profile.state !== 'joined') return;
    const card = (await profile.request({ type: 'Find', user: chosen.user }).catch(() => undefined))?.json;
    if (card?.user !== chosen.user) return;
    const where = !card.online ? 'offline' : card.place ? `at the ${card.place.split('/')[0]}` : 'online';
    $('presence').textContent = `${card.name} is ${where}. Rating: ${card.rating}`;
  }
  setInterval(showPresence, 3000);

  profile.follow(({ card, items, log }) => {
    $('name').textContent = card.name;
    $('name').style.color = colorOf(card);
    $('rating').textContent = String(card.rating);
    $('shells').textContent = String(items.shells);
    $('pearls').textContent = String(items.pearls);
    const text = JSON.stringify(log);
    if ($('log').dataset.text === text) return;
    $('log').dataset.text = text;
    $('log').replaceChildren(...log.map(({ from, text }) => element('li', { className: from ? 'whisper' : '' }, from ? chip(from) : '', text)).reverse());
  });

  // All offers share it, because the next one moves under the finger.
  const decide = once((offer: string, accept: boolean) => profile.request({ type: 'Decide', offer, accept }).catch(refused));
  profile.each(profile.shared.offers, ({ from, give, want, expires }, offer) => {
    const button = (label: string, accept: boolean) => element('button', { className: accept ? 'gold' : '', onclick: () => decide(String(offer), accept) }, label);
    const row = element('li', { style: `--left: ${expires - profile.now()}ms` },
      element('p', {}, chip(from), `offers ${list(give)} for ${list(want)}`), button('Accept', true), button('Decline', false));
    $('offers').append(row);
    return () => row.remove();
  });

  const input = $('text') as HTMLInputElement;
  input.maxLength = constants.profile.maxWhisper;
  $('whisper').onsubmit = (e) => {
    e.preventDefault();
    profile.request({ type: 'Whisper', to: chosen!.user, text: input.value }).catch(refused);
    input.value = '';
  };
  const propose = once(() => {
    const shells = { shells: 2, pearls: 0 }, pearl = { shells: 0, pearls: 1 };
    const [give, want] = ($('deal') as HTMLSelectElement).value === 'shells' ? [shells, pearl] : [pearl, shells];
    return profile.request({ type: 'Propose', to: chosen!.user, give, want }).catch(refused);
  });
  $('trade').onsubmit = (e) => { e.preventDefault(); propose(); };

  return (others: Card[]) => {
    if (summary(others) === summary(nearby)) return;
    nearby = others.map((card) => ({ ...card }));
    if (!chosen && nearby.length > 0) choose(nearby[0]);
    listPeople();
  };
}
