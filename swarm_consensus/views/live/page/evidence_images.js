// The images behind the beliefs of one decision. Each is fetched once, and only while its sheet is open.

import { ApiError, access, request } from './api.js';
import { button, make, update } from './elements.js';
import { duration } from './format.js';
import { collection } from './store.js';

// The images of further robots cost a click each.
const FETCHED_AT_ONCE = 6;

/** Return why no image may be fetched, or ''. */
export function whyNoImages() {
  if (collection('swarm').get('')?.in_process) return 'The in-process simulation serves no images.';
  return access.token ? '' : 'Camera images are private: enter the token at the top of the page to see them.';
}

/** Return the fields of the header `Swarm-Image` of a route, with its `bitmap` and `receivedMs`. */
export async function fetchImage(path, query) {
  const response = await request(`${path}?${new URLSearchParams(query)}`);
  const receivedMs = performance.now();
  try {
    // The content security policy allows no blob: address for an `img`.
    const bitmap = await createImageBitmap(await response.blob());
    return { ...JSON.parse(response.headers.get('Swarm-Image')), bitmap, receivedMs };
  } catch (error) {
    throw new ApiError(`the image did not arrive whole: ${error.message}`, 0);
  }
}

async function load(figure, query) {
  update(figure, make('figcaption', 'Asking for the image…', 'muted'));
  try {
    const { bitmap, lead_s: leadS } = await fetchImage('/api/evidence/image', query);
    const about = { role: 'img', 'aria-label': `The image that led ${query.robot} to ${query.label}` };
    const canvas = make('canvas', '', '', { width: bitmap.width, height: bitmap.height, ...about });
    canvas.getContext('2d').drawImage(bitmap, 0, 0);
    bitmap.close();
    const lead = leadS < 10 ? `${leadS.toFixed(1)} s` : duration(leadS);
    update(figure, canvas, make('figcaption', `This image changed its belief, ${lead} before the decision.`, 'muted'));
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    update(figure, make('figcaption', [`No image: ${error.message} `, button('Try again', () => load(figure, query), 'quiet')], 'muted'));
  }
}

/** Return a function that gives the figure of a robot's vote; its later calls give the same element. */
export function createImages() {
  const figures = new Map();
  return ({ subject, robot: recorder, time_s: time }, { robot, label }, position) => {
    const query = { robot, subject, label, recorder, recorded_s: time };
    const key = JSON.stringify(query);
    if (!figures.has(key)) {
      const figure = make('figure', '', 'evidence-image', { 'data-key': key });
      figures.set(key, figure);
      if (position < FETCHED_AT_ONCE) load(figure, query);
      else update(figure, button('Show its image', () => load(figure, query), 'quiet'));
    }
    return figures.get(key);
  };
}
