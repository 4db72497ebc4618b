// The history page: the record of work, the map at a past time, and the events, all from the robots' event logs.

import { ApiError, get, poll } from './api.js';
import { button, facts, make, options, update } from './elements.js';
import { counted, duration } from './format.js';
import { createEventList } from './history_events.js';
import { moment, noteList } from './history_notes.js';
import { createWorkRecord } from './history_work.js';
import { createMap } from './map.js';
import { page } from './router.js';
import { collection, connected, now, watch } from './store.js';

const REFRESH_MS = 10_000;
const LAYERS = ['poses', 'routes', 'objects', 'links', 'tasks', 'robots'];
const RANGES = [[600, '10 minutes'], [3600, 'Hour'], [86_400, 'Day'], [Infinity, 'All']];
const STEP_S = 10;
const NO_EVENT_LOG = 'The in-process simulation keeps no event log. For a history, run `swarm sim` with --ros or --gazebo.';

/** Fill `element` with the map and its slider. Returns `{showAt, setBeginning, close}`. */
function createTimeMap(element, chosenRobot, listUntil) {
  const banner = make('div', '', 'history-banner toolbar', { id: 'history-banner' });
  const area = make('div', '', 'history-map');
  const slider = make('input', '', '', { type: 'range', id: 'history-time', step: 1, 'aria-label': 'Time of the map' });
  const ends = make('div', '', 'history-ends muted');
  const range = make('select');
  options(range, RANGES);
  range.value = 3600;
  const details = make('div', '', 'stack', { id: 'history-details' });
  const frame = make('div', [banner, area], 'history-frame');
  const step = (seconds) => () => showAt(Math.max(begins ?? now(), (wanted ?? now()) + seconds));
  element.append(frame, make('div', [slider, ends], 'history-slider'), make('div', [
    button(`− ${STEP_S} s`, step(-STEP_S), '', { title: `${STEP_S} seconds earlier` }),
    button(`+ ${STEP_S} s`, step(STEP_S), '', { title: `${STEP_S} seconds later` }),
    make('label', ['Range ', range], 'muted'),
  ], 'toolbar'), details);
  const map = createMap(area);

  let begins = null;
  // The time that the user has chosen; null is now.
  let wanted = null;
  // The response that is on the map, with `error` if there was none; null while it shows now.
  let shown = null;
  let loading = false;
  let closed = false;

  // This is not called for the slider's own input, so that its scale stays fixed during a drag.
  function drawSlider() {
    const end = Math.floor(now());
    const start = Math.floor(Math.min(wanted ?? end, Math.max(begins ?? end, end - range.value)));
    Object.assign(slider, { min: start, max: end, disabled: start >= end, value: wanted ?? end });
    update(ends, make('span', begins == null ? 'No history' : moment(start)), make('span', 'now'));
  }

  function drawBanner() {
    const pending = wanted != null && wanted !== shown?.wanted && make('span', `Reading ${moment(wanted)}…`);
    const back = () => {
      showAt(null);
      slider.focus();
    };
    frame.classList.toggle('history-past', shown != null);
    update(banner, shown
      ? [make('strong', `The past: ${moment(shown.wanted)}`), make('span', `${duration(now() - shown.wanted)} ago`),
        pending, button('Back to now', back, 'primary')]
      : [make('strong', 'Now'), pending || make('span', 'Move the slider, or pick the time of an event.', 'muted')]);
  }

  function drawLive() {
    if (shown) return;
    const live = Object.fromEntries(LAYERS.map((name) => [name, collection(name)]));
    if (!connected) live.poses = new Map([...live.poses].map(([id, pose]) => [id, { ...pose, stale: true }]));
    map.show(live);
  }

  function draw() {
    drawBanner();
    if (!shown) {
      drawLive();
      update(details);
    } else if (shown.error) {
      map.show({});
      update(details, make('p', `This time cannot be read: ${shown.error}`, 'notice bad'));
    } else {
      map.show({ poses: shown.poses, objects: shown.objects, tasks: shown.tasks });
      update(details, summary(shown), noteList(shown.notes), make('div', [
        button('List events up to this time', () => listUntil(shown.wanted)),
        make('span', 'Headings, routes and links are not recorded. The floor plan and the sheets are those of now.', 'muted'),
      ], 'toolbar', { 'data-key': 'list' }));
    }
  }

  // Only one request runs at a time; when it ends, the newest wanted time is next.
  async function load() {
    loading = true;
    while (!closed && wanted != null && wanted !== shown?.wanted) {
      const time = wanted;
      // The margin includes an event whose time was rounded.
      const query = new URLSearchParams({ time: time + 0.001, robot: chosenRobot() });
      const response = await get(`/api/history/map?${query}`).catch((error) => {
        if (!(error instanceof ApiError)) throw error;
        return { error: error.message };
      });
      if (!closed && wanted != null) {
        shown = { ...response, wanted: time };
        draw();
      }
    }
    loading = false;
  }

  function choose(seconds) {
    wanted = seconds != null && seconds < now() ? seconds : null;
    slider.ariaValueText = wanted == null ? 'now' : moment(wanted);
    drawBanner();
    if (wanted == null) {
      shown = null;
      draw();
    } else if (!loading) load();
  }

  function showAt(seconds) {
    choose(seconds);
    drawSlider();
  }

  slider.oninput = () => choose(slider.value === slider.max ? null : slider.valueAsNumber);
  range.onchange = drawSlider;
  const unwatch = watch([...LAYERS, 'connection'], drawLive);
  showAt(null);
  return {
    showAt,
    setBeginning(seconds) {
      begins = seconds;
      drawSlider();
      drawBanner();
    },
    close() {
      closed = true;
      unwatch();
      map.close();
    },
  };
}

/** Return the content of a past map as text. */
function summary({ poses, objects, tasks, known_to: knownTo }) {
  const places = Object.entries(poses).map(([robot, { x, y }]) => `${robot} at ${x.toFixed(1)}, ${y.toFixed(1)} m`);
  const count = (items, noun, robot) => (robot ? `${counted(Object.keys(items).length, noun)} recorded by ${robot}` : 'not known');
  return facts([
    ['Robots', places.sort().join('; ') || 'no position is known'],
    ['Objects', count(objects, 'object', knownTo.objects)],
    ['Tasks', count(tasks, 'unfinished task', knownTo.tasks)],
  ]);
}

function beginning({ begins_s: time, cut, problem }) {
  if (problem) return `cannot be read: ${problem}`;
  if (time == null) return 'no records';
  return `begins at ${moment(time)}${cut ? '; older records were deleted' : ''}`;
}

function mountHistory(element) {
  const robot = make('select', '', '', { id: 'history-robot' });
  const streams = make('div', '', 'stack', { id: 'history-streams' });
  const mapCard = make('section', '', 'card stack', { 'aria-label': 'Map at a time' });
  const eventCard = make('section', make('h2', 'Events'), 'card stack');
  const sourceCard = make('section', [make('h2', 'Event log'), make('label', ['Read from', robot], 'field'), streams], 'card stack');
  const recordCard = make('section', '', 'card stack record');
  const cards = make('div', [make('div', [mapCard, eventCard, sourceCard], 'history'), recordCard], 'stack');
  element.append(cards);

  // A swarm that only decides has little in its record.
  function showRecordFirst() {
    if (cards.firstChild !== recordCard) cards.prepend(recordCard);
  }
  const record = createWorkRecord(recordCard, showRecordFirst);
  const unwatchWork = watch('work', () => {
    if (Object.values(collection('work').get('')?.tasks ?? {}).some(Boolean)) showRecordFirst();
  });

  const map = createTimeMap(mapCard, () => robot.value, (until) => events.list({ until }));
  const events = createEventList(eventCard, (seconds) => {
    map.showAt(seconds);
    mapCard.querySelector('.history-frame').scrollIntoView({ block: 'nearest' });
  });
  let stop;

  function drawStreams(found) {
    const times = found.streams.map((each) => each.begins_s).filter((time) => time != null);
    map.setBeginning(times.length ? Math.min(...times) : null);
    update(streams, facts([['Robot', found.robot], ...found.streams.map((each) => [each.stream, beginning(each)])]),
      noteList(found.notes), make('p', 'Times are real time, also in a simulation.', 'muted'));
  }

  function read() {
    stop?.();
    stop = poll(() => get(`/api/history?${new URLSearchParams({ robot: robot.value })}`), REFRESH_MS, drawStreams,
      (error) => update(streams, make('p', `The event log cannot be read: ${error.message}`, 'notice bad')));
    events.list({ robot: robot.value });
  }

  // The first robot that is heard also ends the wait after a failed request.
  let heard;
  const unwatch = watch('robots', () => {
    const robots = collection('robots');
    options(robot, [['', 'The leader, or any robot'], ...[...robots.keys()].sort().map((name) => [name, name])]);
    const before = heard;
    heard = [...robots.values()].some((each) => each.heard);
    if (heard === before) return;
    read();
    record.load();
  });
  robot.onchange = read;
  return () => {
    stop();
    unwatch();
    unwatchWork();
    record.close();
    events.close();
    map.close();
  };
}

page('history', 'History', (element) => {
  let unmount;
  const unwatch = watch('swarm', () => {
    const swarm = collection('swarm').get('');
    if (!swarm || element.hasChildNodes()) return;
    if (swarm.in_process) element.append(make('p', NO_EVENT_LOG, 'empty'));
    else unmount = mountHistory(element);
  });
  return () => {
    unwatch();
    unmount?.();
  };
});
