// The manual's site, which "make docs" builds into tmp/site from the repository's Markdown.
// SITE_BASE is the path under which the site will be served, such as /limpet/.
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitepress';
import { checkLinks } from './links';
import { fromGitHub, slugify } from './markdown';
import { otherMarkdown, REPOSITORY, root, sidebar, sitePath } from './pages';

const base = process.env.SITE_BASE || '/';
const modules = join(root, 'tools/site/node_modules');

export default defineConfig({
  title: 'Limpet',
  description: 'A multiplayer game server for Go whose games keep running through crashes and deploys.',
  head: [['link', { rel: 'icon', href: `${base}icon.svg` }]],
  base,
  srcDir: root,
  srcExclude: ['tmp/**', ...otherMarkdown],
  outDir: join(root, 'tmp/site'),
  cacheDir: join(modules, '.cache'),
  rewrites: sitePath,
  metaChunk: true,
  ignoreDeadLinks: 'localhostLinks',
  markdown: { anchor: { slugify }, attrs: { disable: true }, config: fromGitHub },
  vite: {
    // The pages lie outside this package, so they cannot find Vue by themselves.
    resolve: {
      alias: [
        { find: /^vue$/, replacement: join(modules, 'vue/dist/vue.runtime.esm-bundler.js') },
        { find: /^vue\/server-renderer$/, replacement: join(modules, 'vue/server-renderer/index.mjs') },
      ],
    },
    build: { chunkSizeWarningLimit: 2000 }, // the search index, which is loaded on demand
  },
  themeConfig: {
    logo: '/icon.svg',
    nav: [
      { text: 'Tutorial', link: '/docs/tutorial/first-game', activeMatch: '^/docs/tutorial/' },
      { text: 'Guides', link: '/docs/guides/which-do-i-use', activeMatch: '^/docs/guides/' },
      { text: 'Operations', link: '/docs/operations/single-server', activeMatch: '^/docs/operations/' },
      { text: 'Go API', link: 'https://pkg.go.dev/github.com/limpet-games/limpet' },
    ],
    sidebar: sidebar(),
    search: { provider: 'local', options: { detailedView: true } },
    notFound: { quote: 'The page may have moved. Try the search.' },
    socialLinks: [{ icon: 'github', link: REPOSITORY }],
    editLink: { pattern: `${REPOSITORY}/edit/main/:path` },
  },
  buildEnd({ outDir }) {
    copyFileSync(join(root, 'web/demo/icon.svg'), join(outDir, 'icon.svg'));
    checkLinks(outDir, base);
  },
});
