// The worker that paints the map. Without a GPU, a crowded frame would block the stop button.

import { paint } from './map_paint.js';
import { prepare } from './map_symbols.js';
import { Viewport } from './map_viewport.js';

const canvas = new OffscreenCanvas(1, 1);

onmessage = ({ data: { theme, view, pixelRatio, scene, settings } }) => {
  const pen = prepare(canvas, view.width, view.height, pixelRatio);
  const { items, ...hidden } = paint(pen, theme, Object.assign(new Viewport(), view), scene, settings);
  const bitmap = canvas.transferToImageBitmap();
  postMessage({
    bitmap,
    ...hidden,
    hiddenLabels: items.filter(({ label, namedByRobot }) => !label && !namedByRobot).length,
    items: items.map(({ mark: { kind, id, x, y }, at, radius, label }) => ({ mark: { kind, id, x, y }, at, radius, label })),
  }, [bitmap]);
};
