// How the game is installed, so that advice names a command that works there.

/** Empty for a cluster that is operated with limpet. @type {{game?: string, command?: string, served?: boolean, token_file?: string}} */
export const installation = await fetch('installation.json').then((res) => res.json()).catch(() => ({}));

/** Returns a command line. @param {string} words such as 'data undo' */
export const command = (words) => `${installation.command ?? 'limpet'} ${words}`;

/** Rewords the commands in a node's text, except in quotes, which may hold a player's. @param {string} text */
export const reworded = (text) => text.replace(/"(?:[^"\\]|\\.)*"|(?<![\w./-])limpet (?!new|dev|build|vet|types|client|load)(?=[a-z])/g,
  (found) => (found === 'limpet ' ? command('') : found));
