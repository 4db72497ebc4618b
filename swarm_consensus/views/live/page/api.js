// Requests to the dashboard, with the token that the user has entered.
// The page reads from /api, and makes its changes through /v1.

import { address } from './address.js';

const TIMEOUT_MS = 30_000;
export const DOUBLE_CLICK_MS = 1000;
// These are always sent: a stop or "park all" must not get lost, and the token is not in the body.
const ALWAYS_SENT = /^\/api\/|^\/v1\/fleet\/(stop|park)(\?|$)/;

export class ApiError extends Error {
  /** `status` is the HTTP status, or 0 if there was no response. `code` is that of a problem of /v1. */
  constructor(message, status, code = '') {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** What `/api/access` reported, whether it has answered the last request, and the token. */
export const access = { read_only: false, plots: false, private: false, answers: false, token: '' };
const watchers = new Set();

export function setAccess(fields) {
  Object.assign(access, fields);
  for (const callback of [...watchers]) callback();
}

/** Call back now and whenever `access` changes. Returns a function that ends it. */
export function watchAccess(callback) {
  watchers.add(callback);
  callback();
  return () => watchers.delete(callback);
}

export const mayChange = () => !access.read_only && access.token !== '';

/** Return what the user must do before changes are possible, or ''. */
export function whyReadOnly() {
  if (access.read_only) return 'Changes need a simulation with --ros or --gazebo.';
  return access.token ? '' : 'Enter the token at the top of the page to make changes.';
}

/** Return the successful `Response`, or throw an `ApiError` whose message is meant for the user. */
export async function request(path, { headers = {}, ...settings } = {}) {
  // A header is a string of bytes.
  const token = String.fromCharCode(...new TextEncoder().encode(access.token));
  let response;
  try {
    response = await fetch(address(path), {
      signal: AbortSignal.timeout(TIMEOUT_MS),
      headers: token ? { Authorization: `Bearer ${token}`, 'Swarm-Page': '1', ...headers } : headers,
      ...settings,
    });
  } catch (error) {
    throw new ApiError(`no answer from the dashboard: ${error.message}`, 0);
  }
  if (response.ok) return response;
  const json = /^application\/(problem\+)?json/.test(response.headers.get('Content-Type'));
  const { error, detail, code } = json ? await parse(response) : {};
  throw new ApiError(error || detail || `${response.status} ${response.statusText}`, response.status, code);
}

async function parse(response) {
  try {
    return await response.json();
  } catch (error) {
    throw new ApiError(`incomplete answer from the dashboard: ${error.message}`, 0);
  }
}

export const get = async (path) => parse(await request(path));

/**
 * Return a path of /v1. Each of `values` replaces its `{key}` in the route, or else is a query parameter.
 * An unusual name goes into the query too: a browser removes `..` from a path, and a proxy may decode a slash.
 */
export function v1(route, values = {}) {
  const query = new URLSearchParams(values);
  const path = route.replace(/\{(\w+)\}/g, (_, key) => {
    if (!/^[\w-]+$/.test(values[key])) return '-';
    query.delete(key);
    return values[key];
  });
  return `/v1/${path}${String(query) && `?${query}`}`;
}

let lastChange = null;

/**
 * Send a change, and return the fields of the response with `created`, which is true for the status 201.
 * `body` is an object or JSON text. Equal requests with the same `key` are applied once.
 * The second click of a double click gets the response of the first, since the swarm may refuse a repetition.
 */
export function change({ method = 'POST', path, body = {}, key }) {
  const text = JSON.stringify([method, path, body]);
  if (lastChange?.text === text && performance.now() - lastChange.sentMs < DOUBLE_CLICK_MS) return lastChange.response;
  const response = sendChange(method, path, body, key);
  // The response to a PUT says whether the work is new, so it must not be reused.
  lastChange = method === 'PUT' || ALWAYS_SENT.test(path) ? null : { text, response, sentMs: performance.now() };
  response.catch(() => {
    if (lastChange?.response === response) lastChange = null;
  });
  return response;
}

async function sendChange(method, path, body, key) {
  const headers = { 'Content-Type': 'application/json', ...(key && { 'Idempotency-Key': key }) };
  const response = await request(path, { method, headers, body: typeof body === 'string' ? body : JSON.stringify(body) });
  return { ...await parse(response), created: response.status === 201 };
}

/**
 * Run `load` now and then `periodMs` after each result, while the browser tab is visible.
 * Returns a function that ends it; neither callback is called after that.
 */
export function poll(load, periodMs, onResult, onError) {
  let timer;
  let ended = false;
  async function run() {
    try {
      if (document.hidden) return;
      const result = await load();
      if (!ended) onResult(result);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (!ended) onError(error);
    } finally {
      if (!ended) timer = setTimeout(run, periodMs);
    }
  }
  run();
  return () => {
    ended = true;
    clearTimeout(timer);
  };
}
