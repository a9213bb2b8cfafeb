import 'uplot/dist/uPlot.min.css';
import './styles/tokens.css';
import './styles/base.css';
import './styles/frame.css';
import './styles/table.css';
import './styles/dialog.css';
import './styles/overview.css';
import './styles/jobs.css';
import './styles/job.css';
import './styles/timeline.css';

import { render } from 'preact';

import { App } from './app';
import { startClock } from './clock';
import { startKeyboard } from './keyboard';
import { startPolling } from './live';
import { startRouter } from './router';
import { startSession } from './session';
import { startStreamTurns } from './stream_turn';

startRouter();
startKeyboard();
startClock();
startStreamTurns();
startPolling();
startSession();

const root = document.getElementById('app');
if (root) render(<App />, root);
