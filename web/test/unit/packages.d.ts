// Packages that the tests do without.
declare module 'phaser';
declare module 'react-dom/client';

// Generated when a game is created.
declare module '*/limpet-kinds.js' {
  export const constants: any;
  export const types: any;
  export type Card = any;
  export type Entry = any;
  export type Items = any;
}
