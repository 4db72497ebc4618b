// The map page.

import { page } from './router.js';

page('map', 'Map', () => {});
