// Starts the console. Each imported module registers its pages and detail sheets.

import './evidence.js';
import './history.js';
import './map.js';
import './robot.js';
import './work.js';
import { get, setAccess } from './api.js';
import { start } from './router.js';
import { connect } from './store.js';

const token = document.getElementById('token');
token.oninput = () => setAccess({ token: token.value });
connect();
start();
setAccess(await get('/api/access'));
