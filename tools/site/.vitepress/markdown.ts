// Adapts Markdown that is written for GitHub, so that the files need no syntax of the generator.
import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { MarkdownRenderer } from 'vitepress';
import { isPage, REPOSITORY, root, sitePath } from './pages';

const NOT_HIGHLIGHTED = ['frame', 'state', 'haproxy'];

/** Returns the anchor that GitHub gives to a heading. */
export const slugify = (heading: string) => heading.toLowerCase().replace(/[^\p{L}\p{M}\p{N}_ -]/gu, '').replaceAll(' ', '-');

/** Returns where a page's link leads on the site. Files that are not pages are shown in the repository. */
function resolve(page: string, href: string): string {
  if (/^(\w+:|#)/.test(href)) return href;
  const [path, anchor] = href.split('#');
  const file = posix.join(posix.dirname(page), path);
  const hash = anchor ? `#${anchor}` : '';
  const found = statSync(join(root, file), { throwIfNoEntry: false });
  if (!found) throw new Error(`${page}: broken link ${href}`);
  if (isPage(file)) return `/${sitePath(file)}${hash}`;
  return `${REPOSITORY}/${found.isDirectory() ? 'tree' : 'blob'}/main/${file}${hash}`;
}

export function fromGitHub(md: MarkdownRenderer) {
  // Vue would drop a line break between two elements, and so join their words.
  md.renderer.rules.softbreak = () => ' ';
  md.core.ruler.push('links and languages', ({ tokens, env }) => {
    for (const token of tokens.flatMap((block) => block.children ?? block)) {
      if (token.type === 'link_open') {
        token.attrSet('href', resolve(env.relativePath, token.attrGet('href') ?? ''));
      } else if (token.type === 'image' && token.attrGet('src')?.endsWith('.svg')) {
        token.attrSet('class', 'diagram');
      } else if (token.type === 'code_inline') {
        token.attrSet('v-pre', ''); // or Vue would evaluate {{ and }}
      } else if (token.type === 'fence' || token.type === 'code_block') {
        const [language] = token.info.split(' '); // a file name may follow, for the tests
        token.info = NOT_HIGHLIGHTED.includes(language) ? '' : language;
        token.type = 'fence'; // the theme has no style for indented code
      }
    }
  });
}
