// The token field. The token is kept for this browser tab, so that the stop works after a reload.

import { ApiError, access, get, poll, post, setAccess } from './api.js';
import { byId } from './elements.js';
import { connected, failed, updatedAt, watch } from './store.js';

const STORAGE_KEY = 'token';
const IN_ADDRESS = '#token=';
const RETRY_MS = 2000;

function show({ accepted = false, text = '', tone = '' } = {}) {
  const focused = byId('access').contains(document.activeElement);
  byId('token').hidden = accepted || access.read_only;
  byId('forget').hidden = !accepted;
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
  const { token } = access;
  try {
    setAccess({ private: false, ...await get('/api/access'), answers: true });
    if (token && !access.read_only) await post('/api/token');
    if (token !== access.token) return;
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
  keep(token);
  verify();
}

// Removes the token from the address, and with it from the browser's history.
function takeFromAddress() {
  if (!location.hash.startsWith(IN_ADDRESS)) return;
  enter(location.hash.slice(IN_ADDRESS.length));
  history.replaceState(null, '', '#/');
}

async function forget() {
  byId('token').value = '';
  keep('');
  show();
  if (!access.private) return;
  try {
    await post('/api/forget');
    // The open connection would still show the swarm.
    location.reload();
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    show({ text: 'This browser can still read', tone: 'bad' });
  }
}

export function startToken() {
  const submit = (event) => {
    event.preventDefault();
    enter(byId('token').value.trim());
  };
  byId('access').onsubmit = submit;
  byId('token').onchange = submit;
  byId('forget').onclick = forget;
  setAccess({ token: sessionStorage.getItem(STORAGE_KEY) ?? '' });
  takeFromAddress();
  window.addEventListener('hashchange', takeFromAddress);
  watch('connection', () => connected && verify());
  const isDue = () => (updatedAt === null || access.private) && (access.token || !access.answers);
  poll(() => !connected && failed && isDue() && verify(), RETRY_MS, () => {});
}
