// Tests the clients for game engines with real sockets. test/engines runs it:
//
//   engines.mjs sockets CLIENT COMMAND...        against a scripted gateway, with and without TLS
//   engines.mjs guide LANGUAGE                   prints a guide's examples as one source file
//   engines.mjs jslib                            the socket of Unity's web builds, in Chromium
//   engines.mjs kills N LIMPET GAME COMMAND...   against the world template, while N nodes are killed
//   engines.mjs switches LIMPET GAME COMMAND...  the same, while the players' paths go silent
import assert from 'node:assert/strict';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { WebSocketServer } from 'ws';
import { heard, say } from './unit/gateway.mjs';

const work = mkdtempSync(join(tmpdir(), 'limpet-engines-'));
process.on('exit', () => rmSync(work, { recursive: true, force: true }));

async function listen(server, connected, host = '127.0.0.1') {
  new WebSocketServer({ server }).on('connection', connected);
  await once(server.listen(0, host), 'listening');
  return server.unref().address().port;
}

const INPUTS = 52, MESSAGES = 100, SIZE = 65_536;
let ended, lastFrame, silencePath; // of the last connection
let hung = null; // the response to the request that has silenced it

/** Sends a state of 2 MiB in small fragments, with pings between them. Returns the pings' payloads. @param {import('ws').WebSocket} socket */
function sendLargeState(socket) {
  const FRAGMENT = 1_300, pings = [];
  const state = Buffer.concat([Buffer.from('0108010161000680808001', 'hex'), Buffer.alloc(2 << 20)]); // one field of bytes
  for (let at = 0; at < state.length; at += FRAGMENT) {
    socket.send(say.state(at + FRAGMENT < state.length ? 7 : 6, 1, state.subarray(at, at + FRAGMENT)));
    if (at % (16 * FRAGMENT) !== 0) continue;
    pings.push(String(at).padStart(12, '0'));
    socket.ping(pings.at(-1));
  }
  return pings;
}

// After the client's inputs, it sends a burst of the largest messages. One more input gets the client banned.
function scripted(socket, request) {
  const inputs = [];
  let pings = [], lastPong = '';
  socket.on('pong', (payload) => { lastPong = payload.toString() || lastPong; }); // .NET sends empty ones as its keep-alive
  ended = new Promise((resolve) => { socket.on('close', resolve); });
  silencePath = () => socket.removeAllListeners('message');
  socket.on('error', () => {}).on('message', (bytes) => {
    const f = heard(bytes);
    lastFrame = f.is;
    if (f.is === 'hello') socket.send(say.welcome({ frameRate: 1000, byteRate: 1 << 24, user: 'ann' }));
    if (f.is === 'join') {
      socket.send(say.joined({ ref: f.ref, shares: true }));
      pings = sendLargeState(socket);
    }
    if (f.is === 'ping') socket.send(say.pong(f.echo));
    if (f.is !== 'input' || f.n !== inputs.length + 1 || inputs.push(bytes.subarray(13)) < INPUTS) return;
    if (inputs.length > INPUTS) {
      assert.equal(lastPong, pings.at(-1), 'a pong echoes its ping');
      socket.send(say.error({ code: 4505, text: 'cheating' }));
      socket.close(4505, 'banned');
      return;
    }
    assert.deepEqual([inputs[0].toString(), [...inputs[1]]], ['{"ready":"é"}', [0, 255]]);
    request.socket.cork(); // these frames of an unknown type arrive at once, on a machine of any speed
    for (let i = 0; i < 10; i++) socket.send(Buffer.of(0xff));
    request.socket.uncork();
    for (let seq = 1; seq <= MESSAGES; seq++) socket.send(Buffer.concat([say.message(seq, ''), Buffer.alloc(SIZE)]));
  });
}

/**
 * The path goes silent during a first request. Its repetition succeeds, or else is rejected while the first succeeds late.
 * @param {http.ServerResponse} response @param {boolean} isSpent
 */
function serveAcrossSwitch(response, isSpent) {
  const first = hung, signedIn = '{"guest":""}';
  hung = first ? null : response;
  if (!first) silencePath();
  else if (isSpent) response.writeHead(422).end('spent', () => setTimeout(() => first.end(signedIn), 200));
  else response.end(signedIn);
}

let purchases = 0;

/** Responds once the client has replaced its connection, with the number of requests. @param {http.ServerResponse} response */
async function servePurchase(response) {
  if (++purchases > 1) return;
  silencePath();
  await ended;
  await sleep(1_000);
  response.end(String(purchases));
  purchases = 0;
}

/** Serves the requests of fetch and of guest codes, also below the prefix /game. @type {http.RequestListener} */
async function routes(request, response) {
  const url = request.url.replace(/^\/game/, '');
  const { method, headers } = request, body = await text(request), guest = headers['limpet-guest'];
  const json = (value) => response.end(JSON.stringify(value));
  if (url === '/redirect') response.writeHead(302, { location: '/echo' }).end();
  else if (url === '/fetch/?limpet-origin=') json(guest ? {} : { depth: 1 });
  else if (url === '/switch') serveAcrossSwitch(response, body === 'once');
  else if (url === '/purchase') await servePurchase(response);
  else if (url === '/large') response.write(Buffer.alloc(1 << 20), () => response.end()); // in chunks
  else if (url === '/cut') response.writeHead(200, { 'content-length': 9 }).write('half', () => response.destroy());
  else if (url === '/limpet/guest/code') json({ code: `for ${guest}`, seconds: 600 });
  else if (url !== '/limpet/guest/redeem') json([method, headers.host + request.url, headers.authorization, guest, headers['content-type'], body]);
  else if (body === 'for mine') json({ guest: 'moved' });
  else response.writeHead(410).end('no such code');
}

/** Makes the kernel drop attempts to connect to a port, by filling the queue of a listener. @param {string} host @param {number} port */
async function silence(host, port) {
  const listener = new Worker(`const { parentPort, workerData } = require('node:worker_threads');
    require('node:net').createServer().listen(workerData, () => {
      parentPort.postMessage('listening');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    });`, { eval: true, workerData: { host, port, backlog: 1 } });
  await once(listener, 'message');
  listener.unref();
  for (let i = 0; i < 2; i++) await once(connect(port, host).unref(), 'connect');
}

async function sockets(client, command, ...args) {
  const [key, cert] = ['key.pem', 'cert.crt'].map((name) => join(work, name));
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256',
    '-nodes', '-keyout', key, '-out', cert, '-subj', '/CN=localhost',
    '-addext', 'subjectAltName=DNS:localhost,DNS:play.test'], { stdio: 'ignore' });
  const plain = `ws://127.0.0.1:${await listen(http.createServer(), scripted)}`;
  const secure = `wss://localhost:${await listen(https.createServer({ key: readFileSync(key), cert: readFileSync(cert) }), scripted)}`;
  const hosts = join(work, 'hosts');
  writeFileSync(hosts, '::1 play.test other.test\n127.0.0.1 play.test other.test localhost\n');
  const withHosts = ['-rm', 'sh', '-c', 'mount --bind "$0" /etc/hosts && no_proxy=$no_proxy,play.test,other.test exec "$@"', hosts];
  const play = async (...more) => {
    const [line] = (await promisify(execFile)('unshare', [...withHosts, command, ...args, ...more], { timeout: 120_000 })).stdout.match(/^{.*/m);
    return JSON.parse(client === 'godot' ? line.replace('banned', 'cheating') : line); // Godot discards what arrives together with a close
  };
  const all = { bytes: MESSAGES * SIZE, closed: '4505 cheating' };
  assert.deepEqual(await play(plain, '-'), all);
  assert.deepEqual(Object.keys(await play(secure, '-')), ['disconnected'], 'an unknown certificate is rejected');
  if (client === 'mono') { // its ClientWebSocket ignores RemoteCertificateValidationCallback, and reads the user's store
    process.env.XDG_CONFIG_HOME = work;
    execFileSync('cert-sync', ['--quiet', '--user', cert]);
  }
  const trust = { godot: cert, dotnet: new X509Certificate(readFileSync(cert)).fingerprint.replaceAll(':', ''), mono: '-' }[client];
  assert.deepEqual(await play(secure, trust), all);
  if (client !== 'dotnet') { // there the test's callback decides
    assert.deepEqual(Object.keys(await play(secure.replace('localhost', '127.0.0.1'), trust)), ['disconnected'], 'another name is rejected');
  }
  for (const [live, dead, prefix] of [['127.0.0.1', '::1', ''], ['::1', '127.0.0.1', '/game']]) { // one of them comes first
    const port = await listen(https.createServer({ key: readFileSync(key), cert: readFileSync(cert) }, routes), (socket, request) => {
      assert.deepEqual([request.socket.servername, request.headers.host], ['play.test', `play.test:${port}`]);
      scripted(socket, request);
    }, live);
    await silence(dead, port);
    assert.deepEqual(await play(`wss://play.test:${port}`, trust), all, `${dead} is silent`);
    assert.deepEqual(await play(`wss://play.test:${port}${prefix}/fetch`, trust), {
      redirect: 302, large: 1 << 20, cut: 1006, wrong: 109, left: 300, stored: 'moved', closed: '300 the client was closed',
      echo: ['PUT', `play.test:${port}${prefix}/echo?a=1`, 'Bearer jwt', 'moved', 'application/json', '["é"]'],
      switches: [200, true, '1'],
    });
    const untrusted = await play(`wss://other.test:${port}`, client === 'dotnet' ? '-' : trust);
    assert.deepEqual(Object.keys(untrusted), ['disconnected'], 'the certificate is checked at every address');
  }
  await assert.rejects(play(plain, 'quit'), { signal: 'SIGKILL' });
  await ended;
  assert.equal(lastFrame, 'leave', 'a game that quits has left');
  if (client === 'godot') assert.match((await play(plain, 'overflow')).disconnected, /^4001 /);
}

async function jslib() {
  const port = await listen(http.createServer(routes), (socket) => socket.on('message', (bytes) => {
    for (let i = 0; i < (bytes[0] === 0 ? 300 : 1); i++) socket.send(bytes[0] === 0 ? Buffer.alloc(SIZE) : bytes);
    if (bytes[0] === 9) socket.close(4505);
  }));
  const browser = await (await import('./chromium.mjs')).launch();
  try {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${port}/`);
    const seen = await page.evaluate(async ([source, url]) => {
      // What Emscripten provides. It copies only the text of a library's functions, so they cannot use the file's variables.
      const HEAPU8 = new Uint8Array(1 << 20), library = {}, api = {};
      new Function('mergeInto', 'LibraryManager', 'autoAddDeps', source)(Object.assign, { library }, () => {});
      for (const [name, fn] of Object.entries(library)) {
        if (name[0] !== '$') api[name] = new Function('limpet', 'HEAPU8', 'UTF8ToString', `return ${fn}`)(library.$limpet, HEAPU8, String);
      }
      const until = async (done) => { while (!done()) await new Promise((resolve) => { setTimeout(resolve, 10); }); };
      const play = async (address, ...messages) => {
        const id = api.LimpetOpen(address), received = [];
        await until(() => api.LimpetOpened(id) || api.LimpetCloseCode(id));
        for (const m of messages) {
          HEAPU8.set(m, 64);
          api.LimpetSend(id, 64, m.length);
        }
        await until(() => api.LimpetCloseCode(id)); // without polling for messages, as in a background tab
        for (let size; (size = api.LimpetNextSize(id)) >= 0;) {
          api.LimpetReceive(id, 128);
          received.push(size > 9 ? size : [...HEAPU8.subarray(128, 128 + size)]);
        }
        const result = { opened: api.LimpetOpened(id), code: api.LimpetCloseCode(id), buffered: api.LimpetBuffered(id), received };
        api.LimpetClose(id);
        return result;
      };
      const request = async (path) => {
        HEAPU8.set([104, 105], 64);
        const id = api.LimpetFetch('PUT', path, '{"Limpet-Guest":"mine"}', 64, 2);
        await until(() => api.LimpetCloseCode(id));
        const status = api.LimpetCloseCode(id), size = api.LimpetNextSize(id);
        if (size >= 0) api.LimpetReceive(id, 128);
        api.LimpetClose(id);
        return [status, new TextDecoder().decode(HEAPU8.subarray(128, 128 + size))];
      };
      return [await request('/echo'), await request('/redirect'),
        await play(url, [1, 255], [9]), await play(url, [0]), await play('ftp://invalid'), Object.keys(library.$limpet.sockets), Object.keys(api)];
    }, [readFileSync('engines/csharp/Limpet/Runtime/Plugins/Limpet.jslib', 'utf8'), `ws://127.0.0.1:${port}/`]);
    assert.deepEqual(seen, [
      [200, JSON.stringify(['PUT', `127.0.0.1:${port}/echo`, null, 'mine', null, 'hi'])],
      [1006, ''],
      { opened: 1, code: 4505, buffered: 0, received: [[1, 255], [9]] },
      { opened: 1, code: 4001, buffered: 0, received: Array(255).fill(SIZE) },
      { opened: 0, code: 1006, buffered: 0, received: [] },
      [],
      ['BrowserSocket', 'HttpExchange'].flatMap((name) => readFileSync(`engines/csharp/Limpet/Runtime/${name}.cs`, 'utf8').match(/(?<=extern \w+ )\w+/g)),
    ]);
  } finally {
    await browser.close();
  }
}

// Returns the first line of a process's output that matches, and passes on the others if they are wanted.
function lines(child, echo) {
  const all = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return async (pattern) => {
    for (let line; !(line = await all.next()).done;) {
      if (pattern.test(line.value)) return line.value;
      if (echo) console.log(line.value);
    }
    throw new Error(`${child.spawnfile} has ended before it printed ${pattern}`);
  };
}

/**
 * Lets two players play in the world template during some faults, and checks that each whisper has arrived once.
 * @param {string[]} commandLine the limpet command, the game's directory, and the players' command
 * @param {(gateways: string[]) => Promise<string[]>} route returns the URLs for the players
 * @param {(gateways: string[], output: (pattern: RegExp) => Promise<string>) => Promise<void>} disturb
 */
async function playWorld([limpet, game, command, ...args], route, disturb) {
  const dev = spawn(limpet, ['dev', '--port', '0', '--gateways', '2', '--data', join(work, 'data')], { cwd: game, stdio: ['ignore', 'pipe', 'inherit'] });
  let players;
  try {
    const next = lines(dev), urls = new Set();
    while (urls.size < 2) for (const url of (await next(/ws:\/\//)).match(/ws:\/\/[\d.:]+/g)) urls.add(url);
    next(/$^./).catch(() => {}); // keeps the pipe from filling
    players = spawn(command, [...args, join(work, 'stop'), ...await route([...urls])], { stdio: ['ignore', 'pipe', 'inherit'], timeout: 900_000 });
    const output = lines(players, true);
    await output(/^playing/);
    await disturb([...urls], output);
    await sleep(3_000);
    writeFileSync(join(work, 'stop'), '');
    const [a, b] = JSON.parse(await output(/^\[/));
    console.log(`${a.sent + b.sent} whispers, ${a.transfers + b.transfers} transfers, ${a.drops + b.drops} lost connections or attempts`);
    for (const [p, other] of [[a, b], [b, a]]) {
      assert.deepEqual([p.faults, p.answered, other.heard], [[], p.sent, p.sent]);
      assert.ok(p.sent > 0 && p.transfers > 0, JSON.stringify(p));
    }
    return [a, b];
  } finally {
    players?.kill();
    if (dev.kill('SIGINT')) await once(dev, 'exit');
  }
}

/** @param {number} count @param {string[]} commandLine */
async function kills(count, ...commandLine) {
  const players = await playWorld(commandLine, async (gateways) => gateways, async ([gateway]) => {
    for (let i = 0; i < count;) {
      await sleep(3_000);
      const { nodes } = await fetch(`${gateway.replace('ws', 'http')}/dev/status`).then((r) => r.json()).catch(() => ({})); // it may be restarting
      if (!nodes?.every((n) => n.state === 'up' && n.for_ms > 2_000)) continue;
      process.kill(nodes[i++ % nodes.length].pid, 'SIGKILL');
    }
  });
  for (const p of players) assert.ok(count < 5 || p.drops > 0, JSON.stringify(p));
}

/** Forwards TCP connections, until it silences them. Neither end is told of that. */
class Relay {
  /** @type {Set<() => void>} each silences one connection */
  #forwarding = new Set();
  #toHang = 0;
  /** For each silent connection, a promise that the client closes it. @type {Promise<unknown>[]} */
  closed = [];
  /** The same for those that were silent from the start. @type {Promise<unknown>[]} */
  canceled = [];

  /** Returns a URL that leads to a gateway. @param {string} gateway */
  async listen(gateway) {
    const server = createServer({ noDelay: true }, (client) => this.#accept(client.unref().on('error', () => {}), new URL(gateway)));
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    return `ws://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}`;
  }

  /** Silences all connections, and some of the next ones. @param {number} next */
  silence(next) {
    this.#toHang = next;
    for (const stop of this.#forwarding) stop();
    this.#forwarding.clear();
  }

  /** @param {import('node:net').Socket} client @param {URL} target */
  #accept(client, target) {
    const closed = new Promise((resolve) => { client.on('close', resolve); });
    if (this.#toHang-- > 0) {
      client.resume();
      this.canceled.push(closed);
      return;
    }
    const gateway = connect({ host: target.hostname, port: Number(target.port), noDelay: true }).unref().on('error', () => {});
    client.pipe(gateway).pipe(client);
    this.#forwarding.add(() => {
      gateway.unpipe();
      client.unpipe().resume();
      this.closed.push(closed);
    });
  }
}

/** @param {string[]} commandLine */
async function switches(...commandLine) {
  const relay = new Relay();
  const players = await playWorld(commandLine, (gateways) => Promise.all(gateways.map((url) => relay.listen(url))), async (_, output) => {
    for (const hanging of [0, 2]) {
      await sleep(3_000);
      const began = performance.now(), resumed = new Set();
      relay.silence(hanging);
      while (resumed.size < 2) resumed.add(await output(/^resumed/));
      console.log(`a silent switch, and ${hanging} attempts that hang: both play again after ${Math.round(performance.now() - began)} ms`);
    }
    const abortsHandshakes = !commandLine.includes('mono'); // see NetSocket.cs
    const outcome = await Promise.race([Promise.all([...relay.closed, ...(abortsHandshakes ? relay.canceled : [])]), sleep(120_000, null, { ref: false })]);
    assert.ok(outcome, 'the players have closed their silent sockets');
  });
  for (const p of players) assert.ok(p.doubts > 0, JSON.stringify(p));
}

/** A guide's first example is a whole script. The others become functions. @param {'csharp' | 'gdscript'} language */
function guide(language) {
  const page = readFileSync(`docs/guides/${language === 'csharp' ? 'unity' : 'godot'}.md`, 'utf8');
  const [script, ...examples] = page.split(`\`\`\`${language}\n`).slice(1).map((rest) => rest.split('```')[0]);
  assert.ok(examples.length > 0, 'the guide has examples');
  console.log(script);
  if (language === 'gdscript') {
    console.log('func shake(_damage: int) -> void: pass');
    examples.forEach((code, i) => console.log(`func example_${i}(angle: float, typed: String, ticket: String) -> void:\n${code.replace(/^(?=.)/gm, '\t')}`));
    return;
  }
  console.log(`abstract class Examples : MonoBehaviour {
    public abstract void Shake(long damage);
    public abstract GameObject AddLabel(string text);
    ${examples.map((code, i) => `async void Example${i}(LimpetClient client, Room<Net.Arena> room, float angle, string typed, string ticket) {\n${code}}`).join('\n')}
  }`);
}

const [mode, ...args] = process.argv.slice(2);
await { sockets, jslib, guide, kills, switches }[mode](...args);
console.error(`ok ${mode}`);
