// The map: the floor plan with robots, routes, tasks, objects, zones and radio links.

import { address } from './address.js';
import { mayChange, watchAccess, whyReadOnly } from './api.js';
import { button, make, update } from './elements.js';
import { counted } from './format.js';
import { locationButtons } from './location_forms.js';
import { floorButton } from './map_floor_forms.js';
import { coordinates, legendEntries, sceneTables, stylesOf, unplacedNote } from './map_legend.js';
import { paintFrame } from './map_painter.js';
import { buildScene, outdatedZone } from './map_scene.js';
import { isSame, readTheme } from './map_symbols.js';
import { Viewport, ZOOM_STEP, enclose, steer } from './map_viewport.js';
import { isFleet } from './features.js';
import { prose } from './prose.js';
import { link, open, page, selected } from './router.js';
import { drawnSearch, followSearches } from './searches.js';
import { collection, connected, pause, watch } from './store.js';
import { addTaskAt } from './work.js';

const KEYS = 'Arrow keys move the map, + and - zoom, 0 fits it, and Enter selects what is at its centre.';
const EMPTY = 'Nothing has a position yet. Robots appear here when they take tasks, or publish '
  + 'amcl_pose, pose, localization_pose or odom in the frame of the map.';
const NOT_PAINTED = 'The map cannot be drawn. Reload the page, or use the button List.';
const SCALE_PX = 110;
const REACH_PX = 5;
const WIDE = matchMedia('(min-width: 701px)');

function toggle(text, isOn, onChange) {
  const made = button(text, () => {
    made.ariaPressed = made.ariaPressed !== 'true';
    onChange(made.ariaPressed === 'true');
  }, '', { 'aria-pressed': String(isOn) });
  return made;
}

function corners({ x, y, yaw, width, height }) {
  const [cos, sin] = [Math.cos(yaw), Math.sin(yaw)];
  return [[0, 0], [width, 0], [0, height], [width, height]]
    .map(([along, across]) => ({ x: x + cos * along - sin * across, y: y + sin * along + cos * across }));
}

class MapView {
  #view = new Viewport();
  #scene = buildScene({});
  #notes = [];
  #painted = [];
  #floor = null;
  #floorProblem = '';
  // The view follows these bounds until the user moves it. They only grow, so that it stays calm.
  #bounds = null;
  #follows = true;
  #showsAllLinks = false;
  #hovered = null;
  // The place or object at which a task is offered.
  #offered = null;
  // Entries stay in the legend, so that the map does not change its height again and again.
  #styles = new Set();
  #isDue = false;
  #isPainting = false;
  #paintProblem = '';
  #closed = new AbortController();
  #theme;
  #onAdd;
  #parts;

  constructor(element, onAdd) {
    this.#onAdd = onAdd;
    this.#build(element);
    const { canvas, stage } = this.#parts;
    const { signal } = this.#closed;
    steer(canvas, this.#view, {
      moved: () => this.#moved(),
      fitted: () => this.#fit(),
      picked: (at) => this.#pick(at),
      hovered: (at) => this.#hover(at),
    });
    const resizes = new ResizeObserver(() => this.#redraw());
    resizes.observe(stage);
    const unwatch = watch('floor', () => this.#loadFloor());
    // The list has buttons.
    const unwatchAccess = watchAccess(() => this.#describe());
    signal.onabort = () => {
      unwatchAccess();
      resizes.disconnect();
      unwatch();
    };
    // `resize` also reports a new pixel ratio.
    for (const name of ['route', 'resize']) window.addEventListener(name, () => this.#redraw(), { signal });
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => {
      this.#theme = null;
      this.#redraw();
    }, { signal });
  }

  /** Show collections, each a Map or an object of items by id; `notes` are sentences below the map. */
  show({ notes = [], warnings = [], ...collections }) {
    update(this.#parts.warnings, warnings.map((text) => make('p', prose(text), 'notice warn')));
    this.#scene = buildScene(collections);
    this.#notes = notes;
    this.#grow();
    this.#describe();
    this.#redraw();
  }

  close() {
    this.#closed.abort();
  }

  #build(element) {
    const zoom = (factor) => () => {
      this.#view.zoom(factor);
      this.#moved();
    };
    const links = toggle('All links', false, (on) => {
      this.#showsAllLinks = on;
      this.#describe();
      this.#redraw();
    });
    const lists = toggle('List', false, (on) => {
      parts.list.hidden = !on;
      this.#describe();
    });
    const legends = toggle('Legend', WIDE.matches, (on) => {
      parts.legend.hidden = !on;
    });
    WIDE.addEventListener('change', () => {
      legends.ariaPressed = WIDE.matches;
      parts.legend.hidden = !WIDE.matches;
    }, { signal: this.#closed.signal });
    const image = make('img', '', '', { alt: '' });
    const parts = {
      image,
      plan: make('div', image, 'map-floor', { hidden: true }),
      canvas: make('canvas', '', 'map-canvas', { tabindex: 0, role: 'application' }),
      tools: make('div', [
        button('+', zoom(ZOOM_STEP), '', { 'aria-label': 'Zoom in' }),
        button('−', zoom(1 / ZOOM_STEP), '', { 'aria-label': 'Zoom out' }),
        button('Fit', () => this.#fit()), links, legends, lists,
      ], 'map-tools'),
      scale: make('div', '', 'map-scale'),
      crowd: make('div', '', 'map-crowd', { hidden: true, title: 'Zoom in, or point at a symbol' }),
      offer: make('div', '', 'map-offer', { hidden: true, role: 'status' }),
      empty: make('p', EMPTY, 'map-empty'),
      list: make('div', '', 'map-list stack', { hidden: true, tabindex: 0, role: 'group', 'aria-label': 'The map as a list' }),
      legend: make('ul', '', 'map-legend', { hidden: !WIDE.matches, 'aria-label': 'Legend' }),
      notes: make('ul', '', 'map-notes'),
      warnings: make('div', '', 'map-warnings'),
    };
    const { canvas, tools, scale, crowd, offer, empty, list, legend, notes } = parts;
    const keys = [make('div', '', 'map-cross'), make('p', KEYS, 'map-keys', { 'aria-hidden': 'true' })];
    parts.stage = make('div', [parts.plan, canvas, keys, empty, offer, tools, scale, crowd], 'map-stage');
    parts.stage.onkeydown = (event) => {
      if (event.key !== 'Escape' || !this.#offered) return;
      event.preventDefault();
      this.#offer(null);
      canvas.focus();
    };
    element.append(make('div', [parts.warnings, parts.stage, list, make('div', [legend, notes], 'map-footer')], 'map'));
    this.#parts = parts;
  }

  #loadFloor() {
    const floor = collection('floor').get('') ?? null;
    // After a failure, the next connection tries again.
    if (floor?.id === this.#floor?.id && !this.#floorProblem) return;
    const { plan, image, stage } = this.#parts;
    [this.#floor, this.#bounds] = [floor, null];
    const show = (isLoaded) => {
      plan.hidden = !isLoaded;
      stage.classList.toggle('map-has-floor', isLoaded);
      this.#floorProblem = floor && !isLoaded ? 'The floor plan is not loaded.' : '';
      this.#grow();
      this.#describe();
      this.#redraw();
    };
    image.onload = () => show(floor !== null);
    image.onerror = () => show(false);
    if (floor) image.src = address(`/api/floor.png?id=${floor.id}`);
    else show(false);
  }

  // The plan is an image below the canvas, so that the browser scales it off the main thread.
  #placeFloor(view) {
    const { plan, image } = this.#parts;
    const { x, y, yaw, width } = this.#floor;
    const [left, top] = view.toScreen(x, y);
    const scale = (width * view.scale) / image.naturalWidth;
    plan.style.transform = `translate(${left}px, ${top}px) rotate(${-yaw}rad) scale(${scale}) translateY(-100%)`;
    image.classList.toggle('map-enlarged', scale * devicePixelRatio >= 1);
  }

  #grow() {
    const { robots, objects, locations, tasks, areas, zones } = this.#scene;
    const outlines = zones.flatMap((zone) => zone.corners.map(([x, y]) => ({ x, y })));
    // A mistyped task far away must not shrink the floor plan to a dot.
    this.#bounds = enclose(this.#bounds, [...robots, ...objects, ...locations, ...(this.#floor ? corners(this.#floor) : [...tasks, ...areas, ...outlines])]);
  }

  #fit() {
    [this.#bounds, this.#follows] = [null, true];
    this.#grow();
    this.#redraw();
  }

  #moved() {
    this.#follows = false;
    this.#redraw();
  }

  #markAt([x, y]) {
    const distance = ({ at }) => Math.hypot(at[0] - x, at[1] - y);
    // Of marks at one place, the top one wins.
    const near = this.#painted.filter((item) => distance(item) <= item.radius + REACH_PX)
      .reduce((best, item) => (best && distance(best) + REACH_PX < distance(item) ? best : item), null);
    const hasLabelThere = ({ label }) => label && x >= label.left && x <= label.left + label.width
      && y >= label.top && y <= label.top + label.height;
    return (near ?? this.#painted.find(hasLabelThere))?.mark ?? null;
  }

  #hover(at) {
    const mark = at && this.#markAt(at);
    if (isSame(mark, this.#hovered)) return;
    this.#hovered = mark;
    this.#parts.canvas.classList.toggle('map-pointing', mark !== null);
    this.#redraw();
  }

  #pick(at) {
    const painted = this.#markAt(at);
    // A painted mark has only its kind, id and position.
    const mark = [...this.#scene.robots, ...this.#scene.areas].find((each) => isSame(each, painted)) ?? painted;
    const [x, y] = this.#view.toMap(...at).map((metres) => Math.round(metres * 100) / 100);
    if (mark?.kind === 'location') {
      this.#offer({ x: mark.x, y: mark.y, location: mark.id });
    } else if (mark?.kind === 'area' || (mark?.kind === 'robot' && floorButton(mark))) {
      this.#offer({ x: mark.x, y: mark.y, mark });
    } else if (mark) {
      this.#offer(mark.kind === 'object' && mayChange() ? { x: mark.x, y: mark.y, object: mark.id } : null);
      open(mark.kind, mark.id);
    } else {
      this.#offer(this.#offered || !this.#bounds ? null : { x, y });
    }
  }

  #offer(place) {
    const { offer, canvas } = this.#parts;
    this.#offered = this.#onAdd && (isFleet() || place?.mark) ? place : null;
    offer.hidden = !this.#offered;
    if (offer.hidden) return;
    const hide = () => {
      this.#offer(null);
      canvas.focus();
    };
    const add = button(place.object ? 'Add a task at this object' : 'Add a task here', () => {
      hide();
      this.#onAdd(place.object ? { object: place.object } : place);
    }, 'primary');
    const { mark } = place;
    const about = mark && [mark.kind === 'robot' ? link('robot', mark.id) : mark.id, mark.note && `: ${mark.note}`];
    const ofLocation = mark || place.object ? [] : locationButtons(place, hide);
    const actions = mayChange() ? [!mark && add, floorButton(mark ?? place, hide), ...ofLocation]
      : [make('div', whyReadOnly(), 'muted')];
    offer.replaceChildren(make('div', about ?? place.object ?? place.location ?? coordinates(place)), ...actions.filter(Boolean));
    this.#placeOffer();
    if (!place.object) offer.querySelector('button')?.focus({ preventScroll: true });
  }

  #placeOffer() {
    const { offer } = this.#parts;
    const [x, y] = this.#view.toScreen(this.#offered.x, this.#offered.y);
    const left = Math.max(4, Math.min(x - offer.offsetWidth / 2, this.#view.width - offer.offsetWidth - 4));
    const top = y > offer.offsetHeight + 20 ? y - offer.offsetHeight - 14
      : Math.max(4, Math.min(y + 14, this.#view.height - offer.offsetHeight - 4));
    Object.assign(offer.style, { left: `${left}px`, top: `${top}px` });
    offer.style.setProperty('--spot', `${x - left}px ${y - top}px`);
  }

  #describe() {
    const { canvas, empty, list, notes } = this.#parts;
    const { robots, tasks, objects, unplaced } = this.#scene;
    const counts = `${counted(robots.length, 'robot')}, ${counted(tasks.length, 'task')} and ${counted(objects.length, 'object')}`;
    canvas.ariaLabel = `Map with ${counts}. ${KEYS} The button List shows them as text.`;
    empty.hidden = this.#bounds !== null;
    const sentences = [...this.#notes, this.#floorProblem, this.#paintProblem].filter(Boolean);
    update(notes, unplacedNote(unplaced), sentences.map((text) => make('li', prose(text))));
    update(list, list.hidden ? null : sceneTables(this.#scene));
    const known = this.#styles.size;
    for (const style of stylesOf(this.#scene, this.#showsAllLinks)) this.#styles.add(style);
    if (this.#styles.size > known) this.#theme = null;
  }

  // One frame is painted at a time, so a slow machine skips frames instead of falling behind.
  async #redraw() {
    this.#isDue = true;
    if (this.#isPainting) return;
    this.#isPainting = true;
    try {
      while (this.#isDue && !this.#closed.signal.aborted) {
        await new Promise(requestAnimationFrame);
        // After the browser's frame, the layout is current and need not be forced.
        await pause();
        this.#isDue = false;
        await this.#paint();
      }
    } finally {
      this.#isPainting = false;
    }
  }

  async #paint() {
    const { canvas, stage, tools, scale, crowd, legend } = this.#parts;
    Object.assign(this.#view, { width: stage.clientWidth, height: stage.clientHeight });
    if (!this.#view.width || !this.#view.height) return;
    if (!this.#theme) {
      this.#theme = readTheme(stage);
      legend.replaceChildren(...legendEntries(this.#theme, this.#styles));
    }
    if (this.#follows && this.#bounds) this.#view.fit(this.#bounds);
    // The floor plan and the scale must match the frame, although the user may move on meanwhile.
    const view = Object.assign(new Viewport(), this.#view);
    const settings = {
      showsAllLinks: this.#showsAllLinks,
      emphasized: [selected(), this.#hovered].filter(Boolean),
      covered: [tools, scale, crowd].map((each) => (
        { left: each.offsetLeft, top: each.offsetTop, width: each.offsetWidth, height: each.offsetHeight })),
    };
    const frame = await paintFrame({ theme: this.#theme, view, pixelRatio: devicePixelRatio, scene: this.#scene, settings });
    // After a failure, the canvas is emptied, because old positions would look current.
    const { bitmap = null, items = [], hiddenLabels, hiddenTasks, hiddenLinks } = frame ?? {};
    canvas.getContext('bitmaprenderer').transferFromImageBitmap(bitmap);
    this.#painted = items;
    if (!frame) {
      this.#paintProblem = NOT_PAINTED;
      this.#describe();
    }
    const metres = view.roundLength(SCALE_PX);
    update(scale, metres >= 1000 ? `${metres / 1000} km` : `${Number(metres.toPrecision(1))} m`);
    scale.style.width = `${metres * view.scale}px`;
    scale.hidden = !this.#bounds;
    if (!this.#parts.plan.hidden) this.#placeFloor(view);
    const missing = [[hiddenLabels, 'label'], [hiddenTasks, 'open task'], [hiddenLinks, 'link']].filter(([count]) => count);
    crowd.hidden = !missing.length;
    update(crowd, `${missing.map((each) => counted(...each)).join(', ')} hidden`);
    if (this.#offered) this.#placeOffer();
  }
}

/**
 * Fill an element with a map that has `show({poses, routes, objects, links, tasks, robots})` and
 * `close()`. With `onAdd`, a click offers to add a task and passes {x, y} or {object} to it.
 */
export const createMap = (element, onAdd = null) => new MapView(element, onAdd);

page('map', 'Map', (element) => {
  const map = createMap(element, addTaskAt);
  const names = ['poses', 'routes', 'objects', 'locations', 'links', 'tasks', 'robots', 'activities', 'ways', 'areas', 'zones'];
  let search;
  function show() {
    const shown = Object.fromEntries(names.map((name) => [name, collection(name)]));
    if (!connected) shown.poses = new Map([...shown.poses].map(([id, pose]) => [id, { ...pose, stale: true }]));
    if (!connected) shown.zones = new Map([...shown.zones].map(([id, zone]) => [id, outdatedZone(zone)]));
    const { problem, tasks_left_out: leftOut } = collection('work').get('') ?? {};
    const notes = [
      ...collection('map').get('')?.notes ?? [],
      search?.note,
      leftOut && `${counted(leftOut, 'more task')} not drawn; the page Tasks has all.`,
      problem && shown.tasks.size && `The tasks may be out of date: ${problem}`,
    ];
    const { old, warnings } = collection('right_of_way').get('') ?? {};
    map.show({ ...shown, search, notes, warnings, old: old || !connected });
  }
  const unwatch = watch([...names, 'map', 'work', 'right_of_way', 'connection'], show);
  // A search needs a site, and so a floor plan.
  const unfollow = followSearches((listing) => {
    const before = search;
    search = drawnSearch(listing);
    if (search || before) show();
  }, () => collection('floor').size > 0);
  return () => {
    unfollow();
    unwatch();
    map.close();
  };
});
