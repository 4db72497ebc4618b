// The collections that the dashboard sends over `/api/changes`, and the state of that connection.

import { follow } from './socket.js';

const collections = new Map();
const watchers = new Set();
const changed = new Set();

/** Whether the collections are current. Watch the name 'connection' for changes. */
export let connected = false;

/** Return a collection as a Map from id to item. It is always the same Map; do not modify it. */
export function collection(name) {
  if (!collections.has(name)) collections.set(name, new Map());
  return collections.get(name);
}

/**
 * Call back now, and at most once per animation frame after one of the collections changed.
 * `names` is a name or an array of names. Returns a function that ends it.
 */
export function watch(names, callback) {
  const watcher = { names: [names].flat(), callback };
  watchers.add(watcher);
  callback();
  return () => watchers.delete(watcher);
}

function mark(name) {
  if (!changed.size) requestAnimationFrame(notify);
  changed.add(name);
}

function notify() {
  const due = [...watchers].filter(({ names }) => names.some((name) => changed.has(name)));
  changed.clear();
  for (const watcher of due) {
    // An error in one panel must not freeze the others.
    try {
      if (watchers.has(watcher)) watcher.callback();
    } catch (error) {
      reportError(error);
    }
  }
}

function apply(message) {
  for (const name of Object.keys(message.set ?? {})) {
    for (const [id, item] of Object.entries(message.set[name])) collection(name).set(id, item);
    mark(name);
  }
}

function setConnected(now) {
  connected = now;
  mark('connection');
}

export function connect() {
  follow('/api/changes', (message) => {
    if (!connected) setConnected(true);
    apply(message);
  }, () => setConnected(false));
}
