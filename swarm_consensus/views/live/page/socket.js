// A WebSocket that reconnects, also when the network drops it without closing it.

const RETRY_MS = 1000;
// The dashboard sends at least one message per second.
const SILENCE_MS = 3000;
// A slow link needs longer for the handshake and the first, large message.
const FIRST_MESSAGE_MS = 10_000;

/** Pass each JSON message to `onMessage`; call `onLost` at each failure. Returns the clean-up. */
export function follow(path, onMessage, onLost) {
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
    socket = new WebSocket(`${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${path}`);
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
