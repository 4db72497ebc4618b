// Requests frames from map_worker.js. It starts with the page, so a map also opens while offline.

import { address } from './address.js';

const worker = new Worker(address('/page/map_worker.js'), { type: 'module' });
// The worker responds in the order of the requests.
const waiting = [];
let failed = false;

worker.onmessage = ({ data }) => waiting.shift()(data);
worker.onerror = (event) => {
  event.preventDefault();
  console.error('map_worker.js:', event.message ?? 'cannot be loaded');
  failed = true;
  worker.terminate();
  for (const resolve of waiting.splice(0)) resolve(null);
};

/** Resolve to the worker's frame, or to null once the worker has failed or could not be loaded. */
export function paintFrame(request) {
  if (failed) return Promise.resolve(null);
  worker.postMessage(request);
  return new Promise((resolve) => { waiting.push(resolve); });
}
