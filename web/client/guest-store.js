import { isShared } from './storage.js';

const KEY = 'limpet:guest';
const OWNER = 'limpet:guest-owner';
const TOKEN = /^([0-9a-f]{32})(\.[!-~]{1,200})?$/; // a secret, which determines the guest's ID, and a signature

/**
 * @typedef {object} GuestStorage
 * @property {(key: string) => any} getItem
 * @property {(key: string, value: string) => any} setItem
 */

/**
 * @typedef {object} GuestStore Holds one cluster's token. Both methods may throw, or return a promise.
 * @property {() => any} read
 * @property {(token: string) => any} write
 */

/** @param {unknown} token */
export const secretOf = (token) => (typeof token === 'string' ? TOKEN.exec(token)?.[1] : undefined);

/**
 * Returns the store in a storage. An application's own storage gets one key, because it may ignore keys.
 * @param {GuestStorage} storage @param {string[]} names of the cluster @returns {GuestStore}
 */
export function guestStore(storage, names) {
  return isShared(storage) ? new SharedStore(storage, names) : { read: () => storage.getItem(KEY), write: (token) => storage.setItem(KEY, token) };
}

/** @param {string} name @returns {string} the last two labels of a domain, or all of any other name */
const domainOf = (name) => /[^.]+\.[a-z][^.:]*$/.exec(name)?.[0] ?? name;

/**
 * Stores a token under each name of its cluster.
 *
 * Limpet 0.9.0 stored one token under KEY, and nothing tells whose it is. So it is offered to clusters without a token,
 * until one returns it unchanged, and has thus signed it. From then on only that cluster's domain gets it.
 */
class SharedStore {
  #storage;
  #names;

  /** @param {GuestStorage} storage @param {string[]} names */
  constructor(storage, names) {
    this.#storage = storage;
    this.#names = names;
  }

  read() { return this.#names.map((name) => this.#storage.getItem(`${KEY}:${name}`)).find(secretOf) ?? this.#old(); }

  #old() {
    const token = this.#storage.getItem(KEY), [signature, owner] = this.#storage.getItem(OWNER)?.split(' ') ?? [];
    const claimed = owner && token?.endsWith(`.${signature}`);
    return claimed && !this.#names.some((name) => domainOf(name) === owner) ? null : token;
  }

  /** @param {string} token */
  write(token) {
    const replaced = secretOf(this.read());
    for (const name of this.#names) {
      const held = secretOf(this.#storage.getItem(`${KEY}:${name}`));
      if (!held || held === replaced) this.#storage.setItem(`${KEY}:${name}`, token); // another was made without the other names
    }
    const signature = token.split('.')[1];
    if (signature && token === this.#old()) this.#storage.setItem(OWNER, `${signature} ${domainOf(this.#names[0])}`);
  }
}
