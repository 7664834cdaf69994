import { type Demo, demos } from './demos.ts';
import { placesOf } from './places.ts';

/** Returns what to try next with a demo that is up: commands that can be copied, and more than once. */
export function whatNext(root: string, demo: Demo): string {
  const { shell, config, etcdConfig } = placesOf(demo);
  const file = demo.etcdFile === undefined ? config : etcdConfig;
  return `
What to try next. First, in this shell, from ${root}:

  . ${shell}${' '.repeat(Math.max(1, 62 - shell.length))}# "keelson" is now the command for this cluster

Its configuration, which you may edit: ${file}

  keelson plan                                                    # nothing to do
${demo === demos[0] ? ofEtcd(demo) : demo.etcdFile === undefined ? ofCluster(demo) : ofEtcdSet(demo)}
  keelson runs                                                    # what was done, when and by whom

  make demo-down                                                  # removes machines, network and vault
`;
}

function ofEtcd(demo: Demo): string {
  // With the demo goes the key that opens the backup, so that it lies in the demo's directory.
  const backup = `${placesOf(demo).folder}/demo.backup`;
  return `\
  npm run lab -- ssh demo etcd-1 -- chmod 644 /etc/kubernetes/pki/etcd/server.key
  keelson plan --diff                                             # finds it
  keelson apply                                                   # repairs it, and asks before
  npm run lab -- fault demo etcd-2 power-off
  keelson status                                                  # two of three, and what that means
  npm run lab -- fault demo etcd-2 boot
  keelson backup create --force --out ${backup}
  keelson restore ${backup}  # asks for the cluster's name: lab`;
}

function ofCluster(demo: Demo): string {
  const { name } = demo;
  return `\
  keelson kubeconfig --out ${placesOf(demo).folder}/kubeconfig  # for a kubectl of yours, through the virtual IP
  npm run lab -- ssh ${name} cp-0 -- kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes,pods -A -o wide
  npm run lab -- ssh ${name} cp-0 -- kubectl --kubeconfig /etc/kubernetes/admin.conf label node worker-0 topology.kubernetes.io/zone-
  keelson plan                                                    # finds that the node's zone is gone
  keelson apply                                                   # gives it back, and asks before
  npm run lab -- fault ${name} cp-0 power-off  # another one takes the virtual IP
  keelson status                                                  # what is left, and what that means
  npm run lab -- fault ${name} cp-0 boot`;
}

function ofEtcdSet({ name }: Demo): string {
  return `\
  kubectl exec etcd-0 -- etcdctl put greeting hello
  npm run lab -- ssh ${name} worker-0 -- 'rm -rf /srv/*/member /srv/*/wal'  # a member loses its data
  kubectl delete pods -l app=etcd --field-selector spec.nodeName=worker-0
  keelson status                                                  # says which one, and that it does not start
  keelson apply                                                   # replaces it, and asks before
  kubectl exec etcd-0 -- etcdctl get greeting
  npm run lab -- ssh ${name} cp-0 -- kubectl --kubeconfig /etc/kubernetes/admin.conf get pods -A -o wide`;
}
