// Turns collections into the marks and lines of the map. A mark is a robot, a task, an object, a location, an area or a zone.

import { confidenceText } from './format.js';

const asMap = (items) => (items instanceof Map ? items : new Map(Object.entries(items ?? {})));
const placed = (items) => [...asMap(items)].filter(([, { x, y }]) => Number.isFinite(x) && Number.isFinite(y));

function robotState(pose, row, task, activity, way) {
  const own = { lost: 'adrift', manual: 'manual', conflict: 'troubled' }[way?.state];
  if (own === 'adrift' || (own && !pose.stale && row?.heard)) return [own, way.text];
  if (row && !row.heard) return ['stale', row.state === 'dead' ? 'dead' : 'not heard'];
  if (pose.stale) return ['stale', 'last known position'];
  if (row?.state === 'suspect') return ['troubled', 'suspect'];
  if (row?.problem) return ['troubled', 'no progress'];
  if (row?.blind) return ['troubled', 'sees nothing'];
  if (activity?.kind === 'held') return ['held', activity.text];
  if (['working', 'waiting'].includes(activity?.kind) && !task) return ['working', activity.text];
  return task ? ['working', way?.text || task.id] : ['idle', way?.text || activity?.text || ''];
}

function objectMark([id, item]) {
  const label = `${item.label || 'unknown'}${item.decided || !item.label ? '' : '?'}`;
  const text = `${label} ${confidenceText(item.probability)}`;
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

/** Return the lines of right of way. `starts` has the position of each robot. */
function floorLines(ways, areas, starts, old) {
  const lines = [];
  const add = (style, points, width) => lines.push({ style: old ? (width ? 'outdated' : 'former') : style, points, width });
  for (const [id, { state, points, held, width, waits_for: others }] of ways) {
    // A line without length is not drawn, and a robot at rest holds a disc.
    add(['lost', 'conflict'].includes(state) ? 'blocks' : 'holds', [[points[0][0] + 1e-3, points[0][1]], ...points.slice(0, held + 1)], width);
    if (points.length > 1) add('agreed', points);
    for (const other of others) if (starts.has(other)) add('waits', [id, other].map((each) => [starts.get(each).x, starts.get(each).y]));
  }
  for (const { edge, corners: [x, y, u, v] } of areas) add('barrier', edge ? [[x, y], [u, v]] : [[x, y], [u, y], [u, v], [x, v], [x, y]]);
  return lines;
}

function areaMark([id, { edge, corners, why }]) {
  const [x, y] = [0, 1].map((axis) => (corners[axis] + corners[axis + 2]) / 2);
  return { kind: 'area', id, x, y, edge, corners, style: 'closed', text: edge ? 'blocked' : id, note: why };
}

// Its kind is that of the sheet which a click opens.
function zoneMark([id, zone]) {
  const style = ['present', 'absent'].includes(zone.answer) ? zone.answer : 'unanswered';
  return { ...zone, kind: 'subject', id, style, text: `${id}: ${zone.answer}` };
}

/** Return a zone without its answer, and wholly unseen, for a page that gets no updates. */
export function outdatedZone(zone) {
  const [xs, ys] = [0, 1].map((axis) => zone.corners.map((corner) => corner[axis]));
  const unseen = [[Math.min(...xs), Math.min(...ys), Math.max(...xs), Math.max(...ys)]];
  return { ...zone, answer: 'no answer', note: 'not up to date', unseen };
}

/** Return {robots, tasks, objects, locations, areas, zones, lines, unplaced, search}; `unplaced` names robots without a position. */
export function buildScene(given) {
  const [rows, routes, activities] = [given.robots, given.routes, given.activities].map(asMap);
  const tasks = placed(given.tasks).map(taskMark);
  const taskOf = new Map();
  for (const task of tasks) for (const robot of task.holders) if (!taskOf.has(robot)) taskOf.set(robot, task);

  const { old = false } = given;
  const ways = new Map([...asMap(given.ways)].map(([id, way]) => (
    [id, old && way.text ? { ...way, text: `last known: ${way.text}` } : way])));
  // A robot without a pose was last known at the start of its route.
  const poses = new Map([...[...ways].map(([id, { points: [[x, y]] }]) => [id, { x, y, stale: true }]), ...placed(given.poses)]);
  const robots = new Map([...poses].map(([id, pose]) => {
    const way = ways.get(id);
    const [style, note] = robotState(pose, rows.get(id), taskOf.get(id), activities.get(id), way);
    return [id, { kind: 'robot', id, x: pose.x, y: pose.y, yaw: pose.yaw, style, text: id, note, way }];
  }));

  const areas = [...asMap(given.areas)].map(areaMark);
  const lines = floorLines(ways, areas, robots, old);
  for (const { ends, quality } of asMap(given.links).values()) {
    const marks = ends.map((id) => robots.get(id));
    if (marks.every(Boolean)) lines.push({ style: quality, ends, points: marks.map(({ x, y }) => [x, y]) });
  }
  for (const { id, x, y, style } of robots.values()) {
    const [route, task] = [routes.get(id), taskOf.get(id)];
    if (style === 'stale' || ways.has(id)) continue;
    if (route) lines.push({ style: 'plan', points: [[x, y], ...route.points] });
    else if (task) lines.push({ style: 'straight', points: [[x, y], [task.x, task.y]] });
  }
  for (const { x, y, to, holders } of tasks) if (to && holders.length) lines.push({ style: 'transport', points: [[x, y], to] });
  const locations = placed(given.locations).map(locationMark);
  const zones = placed(given.zones).map(zoneMark);
  const unplaced = [...rows].filter(([id, row]) => !robots.has(id) && row.state !== 'left').map(([id]) => id);
  return { robots: [...robots.values()], tasks, objects: placed(given.objects).map(objectMark), locations, areas, zones, lines, unplaced, search: given.search };
}
