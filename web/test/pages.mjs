// Pages that others wrote, and small ones with their libraries, in Chromium: each under limpet dev and after limpet build.
//
//   node web/test/pages.mjs [NAME...]
//
// Everything comes from npm, into a temporary directory or into PAGES_DIR, which is kept. All pages are built with the
// sample rooms, so the Go program is compiled once, and only linked again.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { crc32, deflateSync } from 'node:zlib';
import { launch } from './chromium.mjs';

const checkout = fileURLToPath(new URL('../../', import.meta.url));
const work = process.env.PAGES_DIR ?? mkdtempSync(join(tmpdir(), 'limpet-pages-'));
const limpet = join(work, 'limpet');

const PACKAGES = {
  'create-vite': '9.4.2', phaser: '4.3.0', 'pixi.js': '8.24.0', three: '0.188.0', draco3d: '1.5.9',
  tailwindcss: '4.3.7', '@tailwindcss/vite': '4.3.7', 'canvas-confetti': '1.9.4', fflate: '0.8.4',
};
const STARTERS = ['vanilla', 'react', 'vue', 'svelte', 'solid'];
const starter = (name) => join(work, 'node_modules/create-vite', `template-${name}`);

function write(dir, files) {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, name)), { recursive: true });
    writeFileSync(join(dir, name), content);
  }
}

/** Installs the packages of all pages above them, as in an npm workspace. */
function install() {
  const add = (dependencies) => {
    write(work, { 'package.json': JSON.stringify({ private: true, dependencies }) });
    execFileSync('npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--loglevel=error'], { cwd: work, stdio: 'inherit' });
  };
  if (!existsSync(starter('vanilla'))) add({ 'create-vite': PACKAGES['create-vite'] });
  const all = STARTERS.map((name) => JSON.parse(readFileSync(join(starter(name), 'package.json'), 'utf8')));
  add(Object.assign({}, ...all.flatMap((p) => [p.dependencies, p.devDependencies]), PACKAGES));
}

/** Returns a PNG of one red pixel. */
function redPixel() {
  const word = (n) => Buffer.from(Uint32Array.of(n).buffer).reverse();
  const chunk = (type, data) => {
    const body = Buffer.concat([Buffer.from(type), Buffer.from(data)]);
    return [word(data.length), body, word(crc32(body))];
  };
  return Buffer.concat([Buffer.from('\x89PNG\r\n\x1a\n', 'latin1'), ...chunk('IHDR', [0, 0, 0, 1, 0, 0, 0, 1, 8, 2, 0, 0, 0]),
    ...chunk('IDAT', deflateSync(Buffer.from([0, 255, 0, 0]))), ...chunk('IEND', [])]);
}

/** Returns a triangle that Draco has compressed. */
async function triangle() {
  const draco = await createRequire(join(work, 'package.json'))('draco3d').createEncoderModule({});
  const mesh = new draco.Mesh(), builder = new draco.MeshBuilder(), out = new draco.DracoInt8Array();
  builder.AddFacesToMesh(mesh, 1, Uint32Array.of(0, 1, 2));
  builder.AddFloatAttributeToMesh(mesh, draco.POSITION, 3, 3, Float32Array.of(0, 0, 0, 2, 0, 0, 0, 2, 0));
  return Int8Array.from({ length: new draco.Encoder().EncodeMeshToDracoBuffer(mesh, out) }, (_, i) => out.GetValue(i));
}

const loads = (script) => `<!doctype html><body><script type="module" src="./${script}"></script>`;

/** Returns a check that the page sets window.result to want. */
const reports = (want) => async (page) => {
  assert.deepEqual(await (await page.waitForFunction(() => window.result, null, { polling: 100 })).jsonValue(), want);
};

async function counts(page) {
  await page.getByText('Count is 0').dispatchEvent('click');
  await page.getByText('Count is 1').waitFor();
  await page.waitForFunction(() => document.images.length > 0 && [...document.images].every((image) => image.naturalWidth > 0));
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).margin), '0px', 'the style sheet applies');
}

/** Each page has a function that writes its files, a check, and the paths at which that must pass. */
const pages = {
  ...Object.fromEntries(STARTERS.map((name) => [name, { make: (dir) => cpSync(starter(name), dir, { recursive: true }), check: counts }])),
  tailwind: {
    make: (dir) => write(dir, {
      'package.json': '{"type": "module", "scripts": {"build": "vite build"}}',
      'vite.config.js': "import tailwind from '@tailwindcss/vite'; export default { plugins: [tailwind()], build: { outDir: 'www' } };",
      'dist/index.html': '<!doctype html>an earlier build',
      'index.html': `${loads('main.js')}<p class="w-[37px] font-bold">`,
      'style.css': '@import "tailwindcss";',
      'main.js': `import './style.css';
        const { width, fontWeight } = getComputedStyle(document.querySelector('p'));
        window.result = [width, fontWeight];`,
    }),
    check: reports(['37px', '700']),
  },
  phaser: {
    make: (dir) => write(dir, {
      'index.html': loads('main.ts'), 'sprites/1.png': redPixel(),
      'main.ts': `import * as Phaser from 'phaser';
        class Beach extends Phaser.Scene {
          preload() { for (const n of [1]) this.load.image('crab', 'sprites/' + n + '.png'); }
          create() {
            this.add.image(8, 8, 'crab').setScale(16);
            this.game.renderer.snapshotPixel(8, 8, (color: any) => { (window as any).result = [this.constructor.name, color.red, color.green]; });
          }
        }
        new Phaser.Game({ type: Phaser.CANVAS, width: 16, height: 16, audio: { noAudio: true }, scene: Beach });`,
    }),
    async check(page) {
      await reports(['Beach', 255, 0])(page);
      const address = page.url();
      await page.evaluate(() => document.body.appendChild(Object.assign(document.createElement('a'), { href: '#help' })).click());
      await page.waitForURL(`${address}#help`);
    },
    paths: ['', 'room/crabs'],
  },
  pixi: {
    make: (dir) => write(dir, {
      'index.html': loads('main.js'), 'crab.png': redPixel(), 'level.js': "export { Sprite as Crab } from 'pixi.js';",
      'main.js': `import { Application, Assets, Sprite } from 'pixi.js';
        const app = new Application();
        await app.init({ width: 1, height: 1, autoStart: false });
        const { Crab } = await import('./level.js');
        app.stage.addChild(new Crab(await Assets.load('crab.png')));
        window.result = [Crab === Sprite, ...app.renderer.extract.pixels(app.stage).pixels];`,
    }),
    check: reports([true, 255, 0, 0, 255]),
  },
  three: {
    make: async (dir) => write(dir, {
      'index.html': loads('src/main.js'), 'models/triangle.drc': await triangle(),
      'src/main.js': `import { Box3 } from 'three';
        import { DRACOLoader } from 'three/addons/loaders/DRACOLoader.js';
        const { position } = (await new DRACOLoader().loadAsync('models/triangle.drc')).attributes;
        window.result = [position.count, Math.round(new Box3().setFromBufferAttribute(position).max.x)];`,
    }),
    check: reports([3, 2]),
  },
  workers: {
    make: (dir) => write(dir, {
      'index.html': `<!doctype html><body><script type="module">
        import confetti from 'canvas-confetti';
        const worker = new Worker('unzip.js', { type: 'module' }), unzipped = new Promise((resolve) => { worker.onmessage = resolve; });
        await confetti({ ticks: 3, particleCount: 3 });
        window.result = [(await unzipped).data, import.meta.env.DEV !== import.meta.env.PROD, crossOriginIsolated];
      </script>`,
      'unzip.js': `import { gunzip, gzipSync } from 'fflate';
        gunzip(gzipSync(new Uint8Array(1000)), (error, data) => postMessage(error?.message ?? data.length));`,
    }),
    check: reports([1000, true, true]),
    flags: ['--cross-origin-isolation'],
  },
};

async function freeAddress() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return `127.0.0.1:${port}`;
}

/** Runs a server until the page has passed its check there. */
async function visit(browser, { check, paths = [''], flags = [] }, address, program, ...args) {
  const server = spawn(program, [...args, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] }), ended = once(server, 'close');
  const page = await browser.newPage(), errors = [];
  let said = '';
  for (const stream of [server.stdout, server.stderr]) stream.on('data', (text) => { said += text; });
  page.setDefaultTimeout(180_000);
  const failed = new Promise((resolve) => {
    page.on('pageerror', (error) => resolve(errors.push(error.message)));
    page.on('response', (response) => response.status() >= 400 && resolve(errors.push(`${response.status()} ${response.url()}`)));
  });
  try {
    while (await fetch(`http://${address}/none`).then((response) => response.status !== 404, () => true)) { // 503 without a host
      assert.equal(server.exitCode ?? server.signalCode, null, 'the server has ended');
      await sleep(100);
    }
    for (const path of paths) await Promise.race([failed, page.goto(`http://${address}/${path}`).then(() => check(page))]);
    assert.deepEqual(errors, []);
    assert.doesNotMatch(said, /dev +warning:/);
  } catch (cause) {
    throw new Error(`${args[0]}: ${errors.join('; ')}\n${said}`, { cause });
  } finally {
    await page.close();
    server.kill('SIGINT');
    await ended;
  }
}

async function prove(browser, name) {
  const dir = join(work, 'pages', name), game = join(work, 'game');
  rmSync(dir, { recursive: true, force: true });
  await pages[name].make(dir);
  let address = await freeAddress();
  await visit(browser, pages[name], address, limpet, 'dev', '--pages', dir, '--hosts', '1', '--port', address.split(':')[1], '--data', join(work, 'data'));

  const built = spawnSync(limpet, ['build', '--pages', dir, '-o', game, './cmd/roomd'], { cwd: checkout, encoding: 'utf8' });
  assert.ok(built.status === 0 && !/^warning:/m.test(built.stderr), built.stderr);
  rmSync(dir, { recursive: true }); // the executable must not need it
  address = await freeAddress();
  const data = mkdtempSync(join(work, 'served-'));
  await visit(browser, pages[name], address, game, 'serve', '--hosts', '1', '--listen', address, '--ops', await freeAddress(), '--data', data);
  rmSync(data, { recursive: true });
}

let browser;
try {
  install();
  execFileSync('go', ['build', '-o', limpet, './cmd/limpet'], { cwd: checkout, stdio: 'inherit' });
  browser = await launch('--enable-unsafe-swiftshader'); // WebGL without a graphics card
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(pages)) {
    await prove(browser, name).then(() => console.log(`--- PASS: ${name}`), (error) => {
      console.error(error, `\n--- FAIL: ${name}`);
      process.exitCode = 1;
    });
  }
} finally {
  await browser?.close();
  if (!process.env.PAGES_DIR) rmSync(work, { recursive: true, force: true });
}
