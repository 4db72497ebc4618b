// The camera of a robot. Each request fetches one image, so nothing is subscribed while none is shown.

import { poll, watchAccess } from './api.js';
import { button, chip, make, options, update } from './elements.js';
import { fetchImage, whyNoImages } from './evidence_images.js';
import { duration } from './format.js';

const PERIOD_MS = 500;
// An older image is marked as old.
const FRESH_S = 5;
// The estimate of the robot's clock is this exact. A stamp further ahead is from another clock.
const CLOCK_ERROR_S = 2;

// These are not retried: a refusal is a warning on the robot, and a search for a camera is costly.
const isFinal = (error) => [401, 403, 404].includes(error.status);

function caption(image) {
  const shownS = (performance.now() - image.receivedMs) / 1e3;
  const stamped = image.age_s != null && image.age_s > -CLOCK_ERROR_S;
  const ageS = shownS + (stamped ? Math.max(0, image.age_s) : 0);
  const age = stamped ? `Taken ${duration(ageS)} ago, by its stamp`
    : `Received ${duration(ageS)} ago; when it was taken is unknown`;
  return [ageS > FRESH_S && [chip('old', 'warn'), ' '], `${age}. ${image.boxes ? 'With boxes' : 'Without boxes'}.`];
}

/** Return the section's `element`, and `close`, which ends all requests. */
export function createCamera(robot) {
  const canvas = make('canvas', '', '', { role: 'img', 'aria-label': `Camera image of ${robot}` });
  const text = make('figcaption', '', 'muted');
  const figure = make('figure', [canvas, text], 'robot-image');
  const message = make('div');
  const choice = make('select', '', '', { 'aria-label': 'Camera', hidden: true });
  const element = make('section', [
    make('div', [make('h3', 'What it sees'), choice], 'toolbar robot-camera-title'), message, figure,
  ]);
  let image = null;
  let problem = null;
  let stop = () => {};

  function show() {
    const why = whyNoImages();
    figure.hidden = !image;
    update(text, image && caption(image));
    if (why) update(message, make('p', why, 'muted'));
    else if (!problem) update(message, !image && make('p', 'Waiting for an image…', 'muted'));
    else {
      update(message, make('p', [`No ${image ? 'new ' : ''}image: ${problem.message}`,
        isFinal(problem) && button('Try again', start, 'quiet')], problem.status === 404 ? 'muted' : 'notice warn'));
    }
  }

  function draw(result) {
    [image, problem] = [result, null];
    [canvas.width, canvas.height] = [image.bitmap.width, image.bitmap.height];
    canvas.getContext('2d').drawImage(image.bitmap, 0, 0);
    image.bitmap.close();
    const names = [image.camera, ...image.others].sort();
    options(choice, [['', choice.value ? 'Automatic' : `Automatic: ${image.camera}`], ...names.map((name) => [name, name])]);
    choice.hidden = names.length < 2 && !choice.value;
    show();
  }

  function start() {
    stop();
    [image, problem] = [null, null];
    if (!whyNoImages()) {
      stop = poll(() => fetchImage('/api/robot/image', { robot, camera: choice.value }), PERIOD_MS, draw, (error) => {
        problem = error;
        if (isFinal(error)) stop();
        show();
      });
    }
    show();
  }

  choice.onchange = start;
  const unwatch = watchAccess(start);
  // The age grows also while no image arrives.
  const timer = setInterval(show, PERIOD_MS);
  return {
    element,
    close() {
      unwatch();
      clearInterval(timer);
      stop();
    },
  };
}
