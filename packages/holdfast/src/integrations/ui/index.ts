/** The entry `holdfast/ui`: a dashboard that shows who holds which lock. Mount it in your own program, behind its login. */
export { Dashboard, type DashboardOptions, dashboard } from './dashboard.ts';
