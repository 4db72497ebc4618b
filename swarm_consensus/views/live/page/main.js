// Starts the console. The first imports register their pages and detail sheets.

import './answers.js';
import './consensus.js';
import './evidence.js';
import './history.js';
import './map.js';
import './robot.js';
import './schedules.js';
import './searches.js';
import './shift.js';
import './work.js';
import { byId } from './elements.js';
import { startFeatures } from './features.js';
import { startOverview } from './overview.js';
import { startPark } from './park.js';
import { startQuestions } from './questions.js';
import { start } from './router.js';
import { startStop } from './stop.js';
import { connect, pause } from './store.js';
import { startSummary } from './summary.js';
import { startToken } from './token.js';

// The stop comes before the pages, so that it works even if one of them fails.
startToken().then(connect);
startStop();
startPark();
byId('unloaded').remove();
await pause();
startFeatures();
start();
await pause();
startSummary();
startOverview();
startQuestions();
