import { createDeadEnds, deadEndCases } from './dead-ends/cases.ts';
import { journey } from './journey.ts';

// Three control planes and two workers are in use. Two events meet in each case, and the case does only what keelson advises.

journey(createDeadEnds, deadEndCases);
