// The search runs in the browser. VitePress sends these functions there as text, so they cannot use anything outside them.
import type { DefaultTheme } from 'vitepress';

/** Returns the form in which a word is indexed and looked up, so that "deploying" finds "deployment", or null for a filler. */
function stem(term: string): string | null {
  const fillers = `a able about achieve actually advice after also am an and any anybody anyone approach are as at basically be been being
    best between both but by can certain correctly could despite did do does doing doubt during easily even explicitly for from had has have
    having hi how i if in inside into is issue it its itself just me my need of on or our please possible proper properly question quot
    really s seem seems should simply so some somehow such sure than thanks that the their them then there these they this through to
    trouble understand unsure us very via want was way we were what when where whether which while why will with within wondering would you your`;
  const forms = `async:asynchronous auth:authenticate authority:authoritative auto:automatic began:begin built:build config:configure
    db:database dev:develop env:environment found:find frozen:freeze hidden:hide identifier:id ids:id js:javascript k8s:kubernetes kept:keep
    left:leave logger:log lost:lose matchmaker:matchmaking max:maximum min:minimum multiple:several notification:notify
    persistence:persist persistent:persist postgresql:postgres scalability:scale scalable:scale sent:send spectator:spectate ssl:tls
    storage:store synchronisation:sync synchronise:sync synchronization:sync synchronize:sync synchronized:sync synchronizing:sync
    statistic:stat verification:verify written:write`;
  let word = term.toLowerCase();
  if (fillers.split(/\s+/).includes(word)) return null;
  if (word.length > 3 && !/^(https|cors)$/.test(word)) word = word.replace(/ie[sd]$/, 'y').replace(/([^su])s$/, '$1');
  word = forms.split(/\s+/).find((pair) => pair.startsWith(`${word}:`))?.split(':')[1] ?? word;
  if (/^(setting|state|locale)$/.test(word)) return word; // not "set", "stats" and "local"
  return word
    .replace(/ically$/, 'ic')
    .replace(/(.{5})(ly|ment?)$/, '$1')
    .replace(/(.{4}t|.{4}ss)i(on?)?$/, '$1') // also while the ending is being typed
    .replace(/(...)(ing|ed|e)$/, '$1')
    .replace(/(.{5})at$/, '$1')
    .replace(/(..)([^aeiouls\d])\2$/, '$1$2');
}

/** Returns the words to index. Adjacent parts of an identifier (rooms.Own) are also one word, and so are neighbors in a heading. */
function indexWords(text: string, field?: string): string[] {
  const words = text.split(/[\s\p{P}]+/u).filter(Boolean);
  const identifiers = text.match(/\b[a-z]+(_[a-z]+)+|\b\w+(\.[A-Z]\w+)+/g) ?? [];
  const phrases = field === 'title' ? [words] : identifiers.map((name) => name.replace(/^limpet_/, '').split(/[._]/));
  return [...words, ...phrases.flatMap((parts) => parts.slice(1).map((part, i) => parts[i] + part))];
}

/** Returns the words to look up: those typed, the parts of identifiers, and neighbors that may be one word in the manual. */
function queryWords(query: string): string[] {
  const typed = query.replace(/\w+n[’']t\b/g, 'not').split(/[\s\p{P}`<>]+/u).filter(Boolean);
  const parts = typed.filter((word) => /^[a-z]{2,}[A-Z]|^[A-Z][a-z]+[A-Z]/.test(word)).flatMap((word) => word.match(/[A-Z]*[a-z]+|[A-Z]+/g) ?? []); // maxClients
  const joined = typed.flatMap((word, i) => (word.length > 2 && typed[i + 1]?.length > 2 ? [word + typed[i + 1]] : [])); // match making
  return [...new Set([...parts, ...joined].filter((word) => !typed.includes(word))), ...new Set(typed)];
}

/** Returns the weight of a stem. Some are common in questions and rare in the manual, but say little about the subject. */
function weight(term: string): number {
  const vague = `0 1 2 3 ability actual add allow already alway availabl custom easy exact featur framework gam get good handl happen help
    imple inform keep know let lik limpet mak may multiplayer never no only out practic problem provid recommend sid simpl something still
    successful support system thing try up use using without work`;
  if (vague.split(/\s+/).includes(term)) return 0.4;
  return term.length > 12 ? 2 : 1; // a long term, often an identifier, says more than its parts
}

export const search: DefaultTheme.LocalSearchOptions = {
  detailedView: true,
  miniSearch: {
    options: {
      ...{ fields: ['title', 'titles', 'text', 'topic'] }, // VitePress passes this on, although its type lacks it
      // A word weighs more the rarer it is in a field, and any word is rare among headings. So the ranking relies more on
      // the text, with the headings and the example queries added to it. The topic has only the heading and the queries.
      extractField: (section, field) => {
        if (field === 'id') return section.id;
        const [text, queries = ''] = section.text.split('\f').reverse(); // see addQueries
        if (section.titles.length > 0 && !text.trim()) return ''; // a heading that only groups others
        const topic = [section.title, section.title, queries].join(' ');
        if (field === 'topic') return topic;
        return field === 'text' ? [...section.titles, topic, text].join(' ') : section[field];
      },
      tokenize: indexWords,
      processTerm: stem,
    },
    searchOptions: {
      tokenize: queryWords,
      boost: { text: 1, topic: 0.6, title: 0.3, titles: 0.1 },
      boostTerm: weight,
      prefix: (_term, i, terms) => i === terms.length - 1, // the word that is being typed
      fuzzy: (term) => (term.length > 8 ? 2 : term.length > 5 ? 1 : false),
      weights: { prefix: 0.1, fuzzy: 0.1 },
      bm25: { k: 4, b: 0, d: 0 }, // many queries mean a common question, so length is no penalty
      // MiniSearch has no option for these two corrections, but calls the filter before it sorts.
      filter: (result) => {
        const matched = result.queryTerms.length;
        // It multiplies a score by the number of words that match, so that several common words beat the one that matters.
        result.score /= Math.sqrt(matched);
        // Somebody who types a heading wants that section. A partial match says little, and gains little.
        const titleTerms = Object.values(result.match).filter((fields) => fields.includes('title')).length;
        const inTitle = Math.min(titleTerms, matched); // one word can match several terms, as their prefix
        const isSection = result.titles.length > 0; // its page's subject counts as a word: several pages have a section "Testing"
        const overlap = inTitle / Math.max(matched, result.title.split(' ').length + (isSection ? 1 : 0));
        result.score *= 1 + 2 * overlap ** 2;
        return true;
      },
      // Most readers make or run a game, so details, internals and old releases come later.
      boostDocument: (id, term) => {
        if (/^(unity|godot)$/.test(term) && id.includes(`/${term}.`)) return 1.1;
        if (id.endsWith('#architecture')) return 1; // the overview
        if (/CHANGELOG|\/design\/|\/(docs|engines)\/#|\/reference\/(protocol|state-format|conformance)/.test(id)) return 0.75;
        return /\/reference\/|runbook|\/(unity|godot)\./.test(id) ? 0.9 : 1;
      },
    },
  },
};
