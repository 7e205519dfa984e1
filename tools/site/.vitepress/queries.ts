// Adds the example queries in tools/site/queries to the search index. The README there describes them.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isPage, root } from './pages';

const FOLDER = 'tools/site/queries';

/** The queries for one page, by the anchor of the section that answers them. */
type Queries = Map<string, string[]>;

function parse(file: string): Queries {
  const sections: Queries = new Map();
  let queries: string[] | undefined;
  for (const line of readFileSync(join(root, file), 'utf8').split(/\r?\n/).filter(Boolean)) {
    if (line.startsWith('#')) {
      if (sections.has(line.slice(1))) throw new Error(`${file}: ${line} is repeated`);
      queries = [];
      sections.set(line.slice(1), queries);
    } else if (queries) {
      queries.push(line);
    } else {
      throw new Error(`${file}: the first line must be an anchor, such as #installation`);
    }
  }
  return sections;
}

const pages = new Map<string, { file: string; sections: Queries }>();
for (const name of readdirSync(join(root, FOLDER), { recursive: true, encoding: 'utf8' })) {
  if (!name.endsWith('.txt')) continue;
  const path = name.replaceAll('\\', '/');
  const file = `${FOLDER}/${path}`;
  const page = path.replace(/txt$/, 'md');
  if (isPage(page) && existsSync(join(root, page))) pages.set(page, { file, sections: parse(file) });
  else console.warn(`warning: ${file}: dropped the queries for ${page}, which is not a page`);
}

/** Puts each section's queries and a form feed before its text. Warns of queries for a section that the page lacks. */
export function addQueries(page: string, html: string): string {
  const { file, sections = [] } = pages.get(page) ?? {};
  const headings = new Map([...html.matchAll(/<h\d id="([^"]+)".*?<\/h\d>/g)].map(([heading, anchor]) => [anchor, heading]));
  for (const [anchor, queries] of sections) {
    const heading = headings.get(anchor);
    if (!heading) {
      console.warn(`warning: ${file}: dropped the queries for #${anchor}, which is not a section of ${page}`);
      continue;
    }
    const words = queries.join(' ').replace(/[<>]/g, ' '); // the indexer would take List<T> for a tag
    html = html.replace(heading, () => `${heading}${words}\f`);
  }
  return html;
}
