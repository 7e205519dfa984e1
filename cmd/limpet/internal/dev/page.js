// Runs in the pages of a game that limpet dev serves: shows what does not build or run until it does, and reloads the
// page when its files change.

/** What is wrong, by what it is wrong with. @type {Record<string, string>} */
const wrong = {};

const panel = document.createElement('pre');
panel.id = 'limpet-dev';
panel.title = 'Click to hide';
panel.onclick = (/** @type {MouseEvent} */ e) => { if (e.target === panel && !getSelection()?.toString()) panel.remove(); };
panel.style.cssText = 'position:fixed;inset:0 0 auto;z-index:2147483647;max-height:80vh;margin:0;padding:1.5em;overflow:auto;box-sizing:border-box;'
  + 'font:14px/1.5 ui-monospace,monospace;white-space:pre-wrap;text-align:left;color:#fff;background:#300;border-top:4px solid #f44';

const resetButton = document.createElement('button');
resetButton.textContent = 'Archive the saved state and reset the room';
resetButton.style.cssText = 'font:inherit';
resetButton.onclick = async () => {
  resetButton.disabled = true;
  await fetch('/dev/anew', { method: 'POST', headers: { 'Content-Type': 'application/json' } }).catch(() => {});
  resetButton.disabled = false;
};

/** Shows what is wrong with a part of the game, or with an empty text that nothing is. @param {string} part @param {string} text */
export function show(part, text) {
  if ((wrong[part] ?? '') === text) return;
  wrong[part] = text;
  panel.textContent = Object.values(wrong).filter(Boolean).join('\n\n');
  if (wrong.rooms) panel.append('\n', resetButton);
  if (panel.textContent) document.documentElement.append(panel);
  else panel.remove();
}

/** @type {string | undefined} */
let pages;

/** The build that this page is from. Without --watch, the news has none. */
const built = document.querySelector('script[data-pages]')?.getAttribute('data-pages');

function listen() {
  const socket = new WebSocket(new URL('/dev/page', location.href.replace(/^http/, 'ws')));
  socket.onmessage = ({ data }) => {
    const news = JSON.parse(data);
    const now = `${news.pages} ${news.anew}`;
    const outdated = built && news.pages !== '0' && news.pages !== built;
    if ((now !== (pages ??= now) || outdated) && !location.pathname.startsWith('/playground/')) location.reload();
    show('build', news.build);
    show('rooms', news.rooms);
    show('leaks', news.leaks);
    show('vet', news.vet && `limpet vet has found mistakes. Click to hide them.\n\n${news.vet}`);
  };
  socket.onclose = () => setTimeout(listen, 1000);
}
listen();
