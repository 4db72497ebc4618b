// Finds out which features the swarm uses, and so which tabs and which first screen it gets.

import { get, poll } from './api.js';
import { byId } from './elements.js';
import { setTabs } from './router.js';
import { collection, connected, watch } from './store.js';

const LISTING_MS = 10_000;
// A station logs each refused request, so the page gives up. The tab then stays under More.
const FAILURES_MAX = 3;

// Names of pages, 'objects', 'zones' and 'right_of_way'.
// A feature stays in use until a reload, so that no tab disappears during an outage.
const used = new Set(['consensus']);
let isListing = false;

const has = (name) => collection(name).size > 0;
const hasAny = (counts = {}) => Object.values(counts).some(Boolean);

/** Return whether the swarm has workers, tasks or missions. */
export const hasWork = () => used.has('tasks') || used.has('missions');

/** Return whether the swarm has anything of a fleet. One that only decides is offered none of its controls. */
export const isFleet = () => hasWork() || used.has('right_of_way');

function publish() {
  const isMapFirst = used.has('tasks') || used.has('objects') || used.has('zones') || (used.has('map') && !used.has('decisions'));
  byId('park').hidden = !used.has('tasks');
  setTabs(isMapFirst ? 'map' : 'answers', used, isFleet());
}

// No collection has schedules or searches. Both need work, so other swarms are not asked for them.
function followListing(name, isUsed) {
  let failures = 0;
  const isAnswering = () => connected && collection('work').get('')?.robot && !collection('work').get('').problem;
  function take(listing) {
    if (!listing) return;
    failures = listing.reason ? failures + 1 : 0;
    if (isUsed(listing)) used.add(name);
    if (used.has(name) || failures >= FAILURES_MAX) stop();
    publish();
  }
  const stop = poll(() => isAnswering() && get(`/api/${name}`), LISTING_MS, take, (error) => take({ reason: error.message }));
}

function detect() {
  const swarm = collection('swarm').get('');
  const work = collection('work').get('');
  const tasks = swarm?.has_workers || hasAny(work?.tasks) || has('locations');
  const found = {
    map: tasks || has('floor') || has('poses') || has('objects') || has('zones'),
    tasks,
    missions: hasAny(work?.missions) || collection('fleet').get('')?.mission_names?.length,
    shift: tasks && (has('locations') || has('right_of_way') || has('floor')),
    decisions: has('subjects') || has('decisions') || has('objects'),
    right_of_way: has('right_of_way'),
    objects: has('objects'),
    zones: has('zones'),
    answers: has('zones'),
    history: swarm && !swarm.in_process,
  };
  for (const [name, isUsed] of Object.entries(found)) if (isUsed) used.add(name);
  publish();
  if (isListing || !hasWork() || !work?.robot) return;
  isListing = true;
  followListing('schedules', ({ schedules }) => schedules?.length);
  followListing('searches', ({ searches, questions }) => searches?.length || questions?.length);
}

export function startFeatures() {
  watch(['swarm', 'work', 'fleet', 'locations', 'right_of_way', 'floor', 'poses', 'objects', 'zones', 'subjects', 'decisions'], detect);
}
