// The platform APIs that the client uses. Browsers, workers, Node, React Native and game engines each lack some, and a
// sandboxed frame may throw when a global is merely read. Other modules use only timers directly.

/** Returns a global, or undefined if it is missing or forbidden. @param {string} name @returns {any} */
export function getGlobal(name) {
  try { return /** @type {any} */ (globalThis)[name] ?? undefined; } catch { return undefined; }
}

/** Calls fn as a microtask. @param {() => void} fn */
export function soon(fn) {
  const queue = getGlobal('queueMicrotask');
  if (queue) queue(fn);
  else Promise.resolve().then(fn);
}

/** Returns the platform's clock, timers and random numbers. @returns {import('./deadline.js').Env} */
export function platformEnv() {
  const clock = getGlobal('performance');
  return {
    setTimeout: (fn, ms) => setTimeout(fn, ms),
    clearTimeout: (t) => clearTimeout(t),
    now: clock?.now ? () => clock.now() : wallClock(),
    random: Math.random,
  };
}

/** Returns a clock that starts at 0 and never decreases, even if the system clock is set back. */
function wallClock() {
  let last = Date.now(), elapsed = 0;
  return () => {
    const now = Date.now();
    elapsed += Math.max(0, now - last);
    last = now;
    return elapsed;
  };
}

/** Generates the ID of a client instance. @returns {Uint8Array} */
export function newInstance() {
  const bytes = new Uint8Array(16), crypto = getGlobal('crypto');
  // It has to be unique, not secret: a membership is protected by its token.
  return crypto?.getRandomValues ? crypto.getRandomValues(bytes) : bytes.map(() => Math.random() * 256);
}

/** Reports whether this is a page or a worker of a browser. */
export const isBrowser = () => Boolean(getGlobal('document') ?? getGlobal('WorkerGlobalScope'));

/** Reports whether this is Node, or a runtime like it, without a page. */
export const isNode = () => Boolean(getGlobal('process')?.versions?.node) && !isBrowser();

/** Reports whether this is a page inside another. */
export const isFramed = () => Boolean(getGlobal('top')) && getGlobal('top') !== getGlobal('self');

/** Reports whether this is a page that nobody can see. */
export const isHidden = () => getGlobal('document')?.visibilityState === 'hidden';

/**
 * In a page, calls wake when it becomes visible, is online again or on another type of network,
 * save when it is hidden or unloads, stored when another tab has
 * changed the storage, and restored when it returns from the back/forward cache.
 * @param {() => void} wake @param {(unloads: boolean) => void} save @param {(event: any) => void} stored @param {() => void} restored
 * @returns {() => void} stops it
 */
export function watchPage(wake, save, stored, restored) {
  const doc = getGlobal('document');
  const seen = () => { if (doc.visibilityState === 'visible') wake(); else save(false); };
  // Its event also reports new estimates of the bandwidth.
  const network = getGlobal('navigator')?.connection;
  let type = network?.type;
  const switched = () => {
    if (network.type !== type) wake();
    type = network.type;
  };
  const stops = [listen(doc, 'visibilitychange', seen), listen(globalThis, 'online', wake), listen(globalThis, 'pagehide', () => save(true)),
    listen(globalThis, 'storage', stored), listen(globalThis, 'pageshow', (e) => { if (e.persisted) restored(); }), listen(network, 'change', switched)];
  return () => { for (const stop of stops) stop(); };
}

/**
 * Adds a listener if the target has events, and returns a function that removes it.
 * @param {any} target @param {string} event @param {(event: any) => void} fn @param {EventListenerOptions} [options]
 */
export function listen(target, event, fn, options) {
  try {
    target.addEventListener(event, fn, options);
  } catch {
    return () => {};
  }
  return () => target.removeEventListener?.(event, fn, options);
}
