// The collections that the dashboard sends over `/api/changes`, and the state of that connection.

import { followChanges } from './socket.js';

// Longer work is interrupted, so that the stop button responds.
const SLICE_MS = 15;

const collections = new Map();
const watchers = new Set();
const changed = new Set();

/** Whether the collections are current. Watch the name 'connection' for changes. */
export let connected = false;
/** Whether a connection has ever failed; until then, `connected` being false is no fault. */
export let failed = false;
/** Unix time of the newest update on the dashboard's clock, in s; null before the first. */
export let updatedAt = null;
let clockOffset = 0;

/** Return the Unix time on the dashboard's clock, in s. The browser's clock may differ. */
export const now = () => Date.now() / 1e3 + clockOffset;

/** Return a collection as a Map from id to item. It is always the same Map; do not modify it. */
export function collection(name) {
  if (!collections.has(name)) collections.set(name, new Map());
  return collections.get(name);
}

/**
 * Call back now, and once after each update that changes one of the collections.
 * `names` is a name or an array of names. Returns a function that ends it.
 */
export function watch(names, callback) {
  const watcher = { names: [names].flat(), callback };
  watchers.add(watcher);
  callback();
  return () => watchers.delete(watcher);
}

/** Let the browser handle input before the caller continues. */
export const pause = () => new Promise((resolve) => { setTimeout(resolve); });

function mark(name) {
  // Unlike animation frames, timers also run in a hidden tab, whose title shows the headline.
  if (!changed.size) setTimeout(notify);
  changed.add(name);
}

async function notify() {
  const due = [...watchers].filter(({ names }) => names.some((name) => changed.has(name)));
  changed.clear();
  let since = performance.now();
  for (const watcher of due) {
    if (performance.now() - since > SLICE_MS) {
      await pause();
      since = performance.now();
    }
    // An error in one panel must not freeze the others.
    try {
      if (watchers.has(watcher)) watcher.callback();
    } catch (error) {
      reportError(error);
    }
  }
}

function setConnected(value) {
  if (connected !== value || (!value && !failed)) mark('connection');
  connected = value;
  failed ||= !value;
}

export function connect() {
  followChanges('/api/changes', collections, (names, time) => {
    names.forEach(mark);
    updatedAt = time;
    clockOffset = updatedAt - Date.now() / 1e3;
    setConnected(true);
  }, () => setConnected(false));
}
