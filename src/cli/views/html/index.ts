export { setStatusPage } from './etcd-cluster-status.ts';
export { inspectionPage } from './inspection.ts';
export { planPage } from './plan.ts';
export { productionPage } from './production.ts';
export { runPage } from './run.ts';
export { statusPage } from './status.ts';
