// Turns collections into the marks and lines of the map. A mark is a robot, a task, an object or a location.

import { percent } from './format.js';

const asMap = (items) => (items instanceof Map ? items : new Map(Object.entries(items ?? {})));
const placed = (items) => [...asMap(items)].filter(([, { x, y }]) => Number.isFinite(x) && Number.isFinite(y));

function robotState(pose, row, task, activity) {
  if (row && !row.heard) return ['stale', row.state === 'dead' ? 'dead' : 'not heard'];
  if (pose.stale) return ['stale', 'last known position'];
  if (row?.state === 'suspect') return ['troubled', 'suspect'];
  if (row?.problem) return ['troubled', 'no progress'];
  if (row?.blind) return ['troubled', 'sees nothing'];
  if (activity?.kind === 'held') return ['held', activity.text];
  return task ? ['working', task.id] : ['idle', activity?.text ?? ''];
}

function objectMark([id, item]) {
  const label = `${item.label || 'unknown'}${item.decided || !item.label ? '' : '?'}`;
  const text = `${label} ${percent(item.probability)}`;
  return { ...item, kind: 'object', id, style: item.decided ? 'decided' : 'undecided', text, note: id };
}

const locationMark = ([id, { x, y, yaw, charger }]) => (
  { kind: 'location', id, x, y, yaw, style: charger ? 'charger' : 'location', text: id, note: charger ? 'charger' : '' });

function taskMark([id, { x, y, status, robots = [], to, carrier }]) {
  // An open task may still name the robots that had it before.
  const holders = status.toUpperCase() === 'OPEN' ? [] : robots;
  const note = [status.toLowerCase(), ...holders, ...(carrier ? [`load on ${carrier}`] : [])].join(', ');
  // After the pickup, only the destination is still ahead.
  if (to && carrier) [x, y] = to;
  return { kind: 'task', id, x, y, style: holders.length ? 'taken' : 'open', text: id, note, holders, to: carrier ? null : to };
}

/** Return {robots, tasks, objects, locations, lines, unplaced}; `unplaced` names robots without a position. */
export function buildScene(given) {
  const [rows, routes, activities] = [given.robots, given.routes, given.activities].map(asMap);
  const tasks = placed(given.tasks).map(taskMark);
  const taskOf = new Map();
  for (const task of tasks) for (const robot of task.holders) if (!taskOf.has(robot)) taskOf.set(robot, task);

  const robots = new Map(placed(given.poses).map(([id, pose]) => {
    const [style, note] = robotState(pose, rows.get(id), taskOf.get(id), activities.get(id));
    return [id, { kind: 'robot', id, x: pose.x, y: pose.y, yaw: pose.yaw, style, text: id, note }];
  }));

  const lines = [];
  for (const { ends, quality } of asMap(given.links).values()) {
    const marks = ends.map((id) => robots.get(id));
    if (marks.every(Boolean)) lines.push({ style: quality, ends, points: marks.map(({ x, y }) => [x, y]) });
  }
  for (const { id, x, y, style } of robots.values()) {
    const [route, task] = [routes.get(id), taskOf.get(id)];
    if (style === 'stale') continue;
    if (route) lines.push({ style: 'plan', points: [[x, y], ...route.points] });
    else if (task) lines.push({ style: 'straight', points: [[x, y], [task.x, task.y]] });
  }
  for (const { x, y, to, holders } of tasks) if (to && holders.length) lines.push({ style: 'transport', points: [[x, y], to] });
  const locations = placed(given.locations).map(locationMark);
  const unplaced = [...rows].filter(([id, row]) => !robots.has(id) && row.state !== 'left').map(([id]) => id);
  return { robots: [...robots.values()], tasks, objects: placed(given.objects).map(objectMark), locations, lines, unplaced };
}
