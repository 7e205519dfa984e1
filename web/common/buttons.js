// Makes the buttons of the demo, the playground and the console act once. Importing it applies two rules to a page:
// a double tap counts as one, unless the button has the attribute data-repeats, and a button that was tapped
// does not keep the focus, so that a later Space or Enter does not press it again.

addEventListener('click', (e) => {
  const button = e.target instanceof Element ? e.target.closest('button') : null;
  const byKey = e.detail === 0;
  if (!button || byKey) return;
  button.blur();
  if (e.detail === 1 || 'repeats' in button.dataset) return;
  e.preventDefault();
  e.stopImmediatePropagation();
}, true);

/**
 * Returns a function that calls work, unless an earlier call has not finished yet.
 * @template {unknown[]} A
 * @param {(...args: A) => unknown} work may return a promise
 * @param {Iterable<HTMLButtonElement>} [buttons] are disabled meanwhile
 * @returns {(...args: A) => Promise<void>}
 */
export function oneAtATime(work, buttons = []) {
  let busy = false;
  const setBusy = (/** @type {boolean} */ is) => {
    busy = is;
    for (const button of buttons) button.disabled = is;
  };
  return async (...args) => {
    if (busy) return;
    setBusy(true);
    try {
      await work(...args);
    } finally {
      setBusy(false);
    }
  };
}
