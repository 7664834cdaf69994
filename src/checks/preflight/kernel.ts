import { joinWords } from '../../model/text.ts';
import { hasJoined, isIgnored, ofEachHost } from './types.ts';

/** The controllers of cgroup v2 that kubeadm requires. Source: validators/types_unix.go of k8s.io/system-validators. */
const CONTROLLERS = ['cpu', 'cpuset', 'memory', 'pids'];

/** Finds kernel problems that kubeadm or the first pod would hit only after the machine has been changed. */
export const kernel = ofEachHost('check.kernel', (subject, say) => {
  const { id, view, preflight } = subject;
  const { cgroupControllers = CONTROLLERS, missingModules = [] } = preflight.fitness ?? {};
  const missing = CONTROLLERS.filter((name) => !cgroupControllers.includes(name));
  const isNew = !hasJoined(subject);
  const controllers = say(
    isNew && !isIgnored(subject, 'SystemVerification') ? 'error' : 'warning',
    `the kernel of ${id} lacks cgroup controllers that Kubernetes needs: ${joinWords(missing)}`,
    `Boot it with the kernel parameters ${missing.map((name) => `cgroup_enable=${name}`).join(' ')}, or with a kernel that has these controllers.`,
  );
  // A missing module is an error only if the pod network needs it. `overlay` gives only a warning, because containerd may use another snapshotter.
  const stopsNetwork = view.desired.podNetwork.modules.some((name) => missingModules.includes(name));
  const modules = say(
    isNew && stopsNetwork ? 'error' : 'warning',
    `the kernel of ${id} cannot load ${joinWords(missingModules)}`,
    'Install the modules of the running kernel. On Red Hat-based systems, also install kernel-modules-extra. If an update has removed the modules, reboot the machine.',
  );
  return [missing.length === 0 ? null : controllers, missingModules.length === 0 ? null : modules];
});
