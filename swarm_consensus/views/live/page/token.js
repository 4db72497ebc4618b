// The token field. The token is kept for this browser tab, so that the stop works after a reload.
// Forgetting it holds for all tabs of the browser.

import { ApiError, access, change, get, poll, setAccess } from './api.js';
import { byId } from './elements.js';
import { connected, failed, updatedAt, watch } from './store.js';

const STORAGE_KEY = 'token';
// In the storage that all tabs share, from a logout until the next login. So it also reaches a tab that
// the browser restores later, with its token.
const FORGOTTEN_KEY = 'forgotten';
const IN_ADDRESS = '#token=';
const RETRY_MS = 2000;

// Whether the user has given this tab a token that the dashboard has not accepted yet.
let isLoggingIn = false;
// Settles when the session of a forgotten token has ended. A login must not overtake that.
let sessionEnded;
// Settles when the token that was entered last has been checked.
let verified;

const isForgotten = () => localStorage.getItem(FORGOTTEN_KEY) !== null;

function show({ accepted = false, text = '', tone = '' } = {}) {
  const focused = byId('access').contains(document.activeElement);
  byId('token').hidden = accepted || access.read_only;
  byId('token').placeholder = access.private ? 'Token' : 'Token for changes';
  // A tab without the token may read through the session of another.
  byId('forget').hidden = !accepted && !(access.private && connected);
  byId('access-state').textContent = text;
  byId('access-state').className = text && `chip nowrap ${tone}`;
  if (focused) byId(accepted ? 'forget' : 'token').focus();
}

function keep(token) {
  sessionStorage.setItem(STORAGE_KEY, token);
  setAccess({ token });
}

// Runs after each reconnection and failure too: the dashboard may have restarted with another token,
// and a private one accepts the connection only after this.
async function verify() {
  await sessionEnded;
  const { token } = access;
  try {
    setAccess({ private: false, ...await get('/api/access'), answers: true });
    if (token && !access.read_only) await change({ path: '/api/token' });
    if (token !== access.token) return;
    if (token && isLoggingIn) localStorage.removeItem(FORGOTTEN_KEY);
    isLoggingIn = false;
    show(access.read_only ? { text: 'Read only' } : { accepted: token !== '' });
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (token !== access.token) return;
    setAccess({ answers: error.status === 401 });
    if (error.status === 401) {
      keep('');
      show({ text: 'Wrong token', tone: 'bad' });
    } else if (token) {
      show({ text: 'Not checked', tone: 'unknown' });
    }
  }
}

function enter(token) {
  if (token === access.token) return;
  isLoggingIn = true;
  keep(token);
  verified = verify();
}

// Removes the token from the address, and with it from the tab's history.
function takeFromAddress() {
  if (!location.hash.startsWith(IN_ADDRESS)) return;
  // Unlike decodeURIComponent, this accepts a malformed address.
  const fields = new URLSearchParams(location.hash.slice(1).replace(/[+&]/g, encodeURIComponent));
  enter(fields.get('token'));
  history.replaceState(null, '', '#/');
}

// Only a new page is sure to hold no data, image or connection. It also ends the session.
function leave() {
  keep('');
  // The old page stays until the dashboard answers.
  document.body.hidden = true;
  location.reload();
}

function forget() {
  // Other tabs hear only of a value that has changed.
  localStorage.setItem(FORGOTTEN_KEY, Date.now());
  leave();
}

// Until this succeeds, the cookie would still show the swarm, so the page does not connect.
async function endSession() {
  keep('');
  for (;;) {
    try {
      await change({ path: '/api/forget' });
      return;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      show({ text: 'This browser may still read', tone: 'bad' });
      await new Promise((resolve) => { setTimeout(resolve, RETRY_MS); });
    }
  }
}

/** Returns a promise that settles when the browser has the session that it should have, or none. */
export function startToken() {
  const submit = (event) => {
    event.preventDefault();
    enter(byId('token').value.trim());
  };
  byId('access').onsubmit = submit;
  byId('token').onchange = submit;
  byId('forget').onclick = forget;
  setAccess({ token: sessionStorage.getItem(STORAGE_KEY) ?? '' });
  if (isForgotten()) sessionEnded = endSession();
  window.addEventListener('storage', ({ key, newValue }) => key === FORGOTTEN_KEY && newValue && leave());
  window.addEventListener('pageshow', ({ persisted }) => persisted && isForgotten() && leave());
  takeFromAddress();
  window.addEventListener('hashchange', takeFromAddress);
  watch('connection', () => connected && verify());
  const isDue = () => (updatedAt === null || access.private) && (access.token || !access.answers);
  poll(() => !connected && failed && isDue() && verify(), RETRY_MS, () => {});
  return verified ?? verify();
}
