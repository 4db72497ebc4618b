// Follows collections over a WebSocket that reconnects, also if the network drops it silently.

import { address } from './address.js';

const RETRY_MS = 1000;
// The dashboard sends at least one message per second.
const SILENCE_MS = 3000;
// A slow link needs longer for the handshake and the first, large message.
const FIRST_MESSAGE_MS = 10_000;

/** Pass each JSON message to `onMessage`; call `onLost` at each failure. Returns the clean-up. */
function follow(path, onMessage, onLost) {
  let socket;
  let timer;

  function schedule(callback, ms) {
    clearTimeout(timer);
    timer = setTimeout(callback, ms);
  }

  function close() {
    clearTimeout(timer);
    socket.onmessage = socket.onclose = null;
    socket.close();
  }

  function lose() {
    close();
    schedule(open, RETRY_MS);
    onLost();
  }

  function open() {
    socket = new WebSocket(address(path).replace(/^http/, 'ws'));
    schedule(lose, FIRST_MESSAGE_MS);
    socket.onclose = lose;
    socket.onmessage = ({ data }) => {
      schedule(lose, SILENCE_MS);
      onMessage(JSON.parse(data));
    };
  }

  open();
  return close;
}

/**
 * Keep `collections`, a Map by name of Maps by id, current; views/console/changes.py has the format.
 * `onUpdate` gets the names of those that changed, and the dashboard's time. Returns the clean-up.
 */
export function followChanges(path, collections, onUpdate, onLost) {
  // A large update comes in several messages; no panel may see a part of it.
  const pieces = [];
  return follow(path, (message) => {
    pieces.push(message);
    if (message.more) return;
    const changed = new Set(pieces[0].reset ? collections.keys() : []);
    for (const name of changed) collections.get(name).clear();
    for (const [name, { set = {}, remove = [] }] of pieces.splice(0).flatMap(({ changes }) => Object.entries(changes))) {
      if (!collections.has(name)) collections.set(name, new Map());
      const items = collections.get(name);
      for (const [id, item] of Object.entries(set)) items.set(id, item);
      for (const id of remove) items.delete(id);
      changed.add(name);
    }
    onUpdate(changed, message.time_s);
  }, () => {
    pieces.length = 0;
    onLost();
  });
}
