// Requests to the dashboard, with the token that the user has entered.
// The page uses /api, not /v1: only /api tries the other robots when the leader is unreachable, has no
// rate limit that scripts share, and takes names such as `..`, which a browser removes from a path.

import { address } from './address.js';

const TIMEOUT_MS = 30_000;

export class ApiError extends Error {
  /** `status` is the HTTP status, or 0 if there was no response. */
  constructor(message, status) {
    super(message);
    this.status = status;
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
      headers: token ? { Authorization: `Bearer ${token}`, ...headers } : headers,
      ...settings,
    });
  } catch (error) {
    throw new ApiError(`no answer from the dashboard: ${error.message}`, 0);
  }
  if (response.ok) return response;
  const json = response.headers.get('Content-Type')?.startsWith('application/json');
  const reason = json ? (await parse(response)).error : '';
  throw new ApiError(reason || `${response.status} ${response.statusText}`, response.status);
}

async function parse(response) {
  try {
    return await response.json();
  } catch (error) {
    throw new ApiError(`incomplete answer from the dashboard: ${error.message}`, 0);
  }
}

export const get = async (path) => parse(await request(path));

export async function post(path, body = {}) {
  const headers = { 'Content-Type': 'application/json' };
  return parse(await request(path, { method: 'POST', headers, body: JSON.stringify(body) }));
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
