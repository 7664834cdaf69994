import type { Schedule } from '../config/fields/schedule.ts';
import { MARK } from '../model/mark.ts';

/** Returns the systemd unit for a job with low priority for CPU and disk. */
export function jobService(description: string, command: string): string {
  return `${MARK}
[Unit]
Description=${description}
Documentation=man:systemd.timer(5)

[Service]
Type=oneshot
ExecStart=${command}
TimeoutStartSec=6h
Nice=15
IOSchedulingClass=idle
CPUWeight=20
`;
}

/**
 * Returns the systemd timer for a job. The times are in UTC, so that they are the same on all machines. With `afterBoot` the job also runs soon after each boot
 * of the machine.
 */
export function jobTimer(description: string, schedule: Schedule, { afterBoot = false } = {}): string {
  return `${MARK}
[Unit]
Description=${description} on a schedule

[Timer]
${calendars(schedule)
  .map((calendar) => `OnCalendar=${calendar}`)
  .join('\n')}
${afterBoot ? 'OnBootSec=1min\n' : ''}AccuracySec=1s

[Install]
WantedBy=timers.target
`;
}

const WEEKDAYS = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];

/** Returns the schedule as systemd calendar entries. systemd cannot express “day of the month or day of the week”, so such a schedule becomes two entries. */
function calendars({ minutes, hours, days, months, weekdays, eitherDay }: Schedule): string[] {
  const week = weekdays.length === 7 ? '' : `${weekdays.map((day) => WEEKDAYS[day]).join(',')} `;
  const time = `${listed(hours, 24)}:${listed(minutes, 60)}:00 UTC`;
  const on = (before: string, day: string): string => `${before}*-${listed(months, 12)}-${day} ${time}`;
  return eitherDay ? [on('', listed(days, 31)), on(week, '*')] : [on(week, listed(days, 31))];
}

function listed(values: readonly number[], all: number): string {
  return values.length === all ? '*' : values.map((value) => String(value).padStart(2, '0')).join(',');
}
