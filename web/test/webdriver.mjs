// Drives Firefox and WebKit as a system's packages have them. Playwright needs builds of its own for those.
// Both take the commands of WebDriver: WebKit over HTTP, and Firefox over its protocol Marionette.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const PATIENCE_MS = 90_000;
export const LEFT = '\uE012', RIGHT = '\uE014', TAB = '\uE004', ENTER = '\uE007';

/** Returns the first truthy result of a function, which may also fail for a while. */
export async function until(what, look, patience = PATIENCE_MS) {
  let cause;
  for (const end = Date.now() + patience; Date.now() < end; await sleep(100)) {
    try {
      const result = await look();
      if (result) return result;
    } catch (err) {
      cause = err;
    }
  }
  throw new Error(`waited in vain until ${what}`, { cause });
}

async function listen() {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  return server;
}

/** Starts a program with a home of its own, and returns a function that ends it and its children. */
async function start(home, program, ...args) {
  mkdirSync(home, { recursive: true });
  const child = spawn(program, args, { detached: true, stdio: 'ignore', env: { PATH: process.env.PATH, HOME: home, TMPDIR: home } });
  await once(child, 'spawn');
  const exited = once(child, 'exit');
  return async () => {
    if (child.exitCode === null) process.kill(-child.pid, 'SIGTERM');
    await exited;
  };
}

/** Returns a function that sends a command to Marionette. Each message is its length, a colon and JSON. */
function marionette(socket) {
  const pending = new Map();
  let buffer = Buffer.alloc(0), last = 0;
  socket.on('data', (data) => {
    buffer = Buffer.concat([buffer, data]);
    for (let colon; (colon = buffer.indexOf(':')) > 0;) {
      const end = colon + 1 + Number(buffer.subarray(0, colon).toString());
      if (buffer.length < end) return;
      const message = JSON.parse(buffer.subarray(colon + 1, end));
      buffer = buffer.subarray(end);
      pending.get(message[1])?.(message[2], message[3]);
      pending.delete(message[1]);
    }
  });
  socket.on('error', () => {}).on('close', () => { for (const settle of pending.values()) settle({ message: 'Firefox has ended' }); });
  return (name, parameters = {}) => new Promise((resolve, reject) => {
    if (socket.destroyed) throw new Error('Firefox has ended');
    pending.set(++last, (err, result) => (err ? reject(new Error(`${name}: ${err.message}`)) : resolve(result && 'value' in result ? result.value : result)));
    const text = JSON.stringify([0, last, `WebDriver:${name}`, parameters]);
    socket.write(`${Buffer.byteLength(text)}:${text}`);
  });
}

export async function firefox(home) {
  const profile = join(home, 'profile'), deadEnd = (await listen()).address().port; // for all that is not on this machine
  const preferences = { 'marionette.port': 0, 'layout.frame_rate': 10, 'network.proxy.type': 1, 'network.proxy.failover_direct': false, 'network.proxy.allow_bypass': false,
    'network.proxy.http': '127.0.0.1', 'network.proxy.http_port': deadEnd, 'network.proxy.ssl': '127.0.0.1', 'network.proxy.ssl_port': deadEnd,
    'dom.ipc.processPrelaunch.enabled': false,
    'network.cookie.cookieBehavior': 5 }; // as for players: other sites' cookies and storage are partitioned
  mkdirSync(profile, { recursive: true });
  writeFileSync(join(profile, 'user.js'), Object.entries(preferences).map(([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`).join(''));
  const stop = await start(home, 'firefox-esr', '--headless', '--marionette', '--no-remote', '--profile', profile);
  return Browser.open(stop, async () => {
    const port = await until('Firefox listens', () => Number(readFileSync(join(profile, 'MarionetteActivePort'), 'utf8')));
    const send = marionette(connect(port, '127.0.0.1'));
    return { send, ...await send('NewSession') };
  });
}

const PATHS = {
  Navigate: 'url', Refresh: 'refresh', ExecuteAsyncScript: 'execute/async', NewWindow: 'window/new', SwitchToWindow: 'window', SwitchToFrame: 'frame',
  PerformActions: 'actions', CloseWindow: 'DELETE window', TakeScreenshot: 'GET screenshot',
};

export async function webkit(home) {
  const probe = await listen(), { port } = probe.address();
  await once(probe.close(), 'close');
  const stop = await start(home, 'xvfb-run', '--auto-servernum', 'env', 'WEBKIT_DISABLE_COMPOSITING_MODE=1', 'WebKitWebDriver', `--port=${port}`);
  async function call(method, path, body) {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method, body: method === 'POST' ? JSON.stringify(body) : undefined });
    const { value } = await response.json();
    if (!response.ok) throw new Error(`${path}: ${value.error}: ${value.message}`);
    return value;
  }
  return Browser.open(stop, async () => {
    await until("WebKit's driver listens", () => call('GET', 'status'));
    const { sessionId, capabilities } = await call('POST', 'session', { capabilities: {} });
    const send = (name, parameters = {}) => {
      const [path, method = 'POST'] = PATHS[name].split(' ').reverse();
      return call(method, `session/${sessionId}/${path}`, parameters);
    };
    return { send, capabilities };
  });
}

/** A browser. Commands go to the tab and the frame that were chosen last. */
class Browser {
  static async open(stop, begin) {
    try {
      const { send, capabilities } = await begin();
      return Object.assign(new Browser(), { send, stop, version: capabilities.browserVersion });
    } catch (err) {
      await stop();
      throw err;
    }
  }

  goto(url) { return this.send('Navigate', { url }); }
  reload() { return this.send('Refresh'); }
  choose(handle) { return this.send('SwitchToWindow', { handle }); }
  enterFrame() { return this.send('SwitchToFrame', { id: 0 }); }
  closeTab() { return this.send('CloseWindow'); }

  /** Opens an address in a new tab, chooses that, and returns its handle. */
  async newTab(url) {
    const { handle } = await this.send('NewWindow', { type: 'window' });
    await this.choose(handle);
    await this.goto(url);
    return handle;
  }

  /** Calls a function in the page, and returns its result. */
  async run(fn, ...args) {
    const script = `const done = arguments[arguments.length - 1];
      (async () => (${fn})(...${JSON.stringify(args)}))().then((result) => done({ result }), (err) => done({ thrown: String(err) }));`;
    const { result, thrown } = await this.send('ExecuteAsyncScript', { script, args: [] });
    if (thrown) throw new Error(thrown);
    return result;
  }

  /** Waits until the page has loaded, perhaps anew, and a function returns something truthy there. */
  until(what, fn, ...args) { return until(what, () => this.run(`(...args) => document.readyState === 'complete' && (${fn})(...args)`, ...args)); }

  /** Presses the button that has a text, once there is one. It uses the keyboard, because a click can miss on a page that is still moving. */
  async press(text) {
    await this.until(`there is a button "${text}"`, (wanted) => {
      const button = [...document.querySelectorAll('button')].find((b) => b.textContent === wanted);
      button?.focus();
      return button && document.activeElement === button;
    }, text);
    await this.type(ENTER);
  }

  type(value) { return this.send('PerformActions', { actions: [{ type: 'key', id: 'keys', actions: [{ type: 'keyDown', value }, { type: 'keyUp', value }] }] }); }

  /** Presses a key, or releases it. @param {'keyDown' | 'keyUp'} type */
  key(type, value) { return this.send('PerformActions', { actions: [{ type: 'key', id: 'keys', actions: [{ type, value }] }] }); }

  async screenshot(file) { writeFileSync(file, Buffer.from(await this.send('TakeScreenshot', { full: false }), 'base64')); }
}
