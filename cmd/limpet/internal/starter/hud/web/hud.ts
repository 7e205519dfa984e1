// The parts of the page around the game, such as the list of players.
export const $ = (id: string) => document.getElementById(id)!;

/** Makes a double tap act once: it ignores further calls until act has finished, and for at least half a second. */
export function once<Args extends unknown[]>(act: (...args: Args) => unknown) {
  let busy = false;
  return (...args: Args) => {
    if (busy) return;
    const done = act(...args);
    busy = true;
    void Promise.allSettled([done, new Promise((resolve) => setTimeout(resolve, 500))]).then(() => { busy = false; });
  };
}

let listed = '';
/** Lists the players, the leader first. */
export function showPlayers(players: { name: string; color: string; score: number; connected: boolean; me: boolean }[]) {
  if (listed === JSON.stringify(players)) return;
  listed = JSON.stringify(players);
  $('players').replaceChildren(...players.sort((a, b) => b.score - a.score).map(({ name, color, score, connected, me }) => {
    const row = element('li', name);
    row.append(element('small', me ? 'you' : connected ? '' : 'away'), element('b', String(score)));
    row.className = me ? 'me' : connected ? '' : 'away';
    row.style.setProperty('--color', color);
    return row;
  }));
}

const element = (tag: string, textContent: string) => Object.assign(document.createElement(tag), { textContent });
