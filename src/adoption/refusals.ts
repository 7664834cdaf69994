import { posix } from 'node:path';
import { staticPodComponents } from '../desired/components.ts';
import { ETCD_SERVICE, installerPaths } from '../desired/installers.ts';
import { KUBELET_CERTIFICATE } from '../desired/node-certificates.ts';
import { paths } from '../desired/paths.ts';
import { flagsOn, isLoopback, manifestPaths, parseHostPorts, type Seen, seenIn } from '../facts/survey/cluster.ts';
import { encryptionFileOn, installerMarks, keysBeside } from '../facts/survey/machine.ts';
import type { Survey } from '../facts/survey/types.ts';
import { hasExpired } from '../model/authority.ts';
import { type Finding, finding } from '../model/finding.ts';
import type { HostId } from '../model/ids.ts';
import { NEWEST_MINOR, OLDEST_ADOPTED } from '../model/kubernetes/minors.ts';
import { quorumOf } from '../model/quorum.ts';
import { minorOf } from '../model/version.ts';
import { publicKeySha256 } from '../model/x509.ts';
import { parsedFields, textAt } from '../render/fields.ts';
import { flagValue } from '../render/flags.ts';
import { hostPathIn } from '../render/manifest.ts';
import { argumentsDigest } from '../state/control-plane/arguments-digest.ts';
import { conversionObstacles } from './conversion-obstacles.ts';
import { controllerOf, listedIn, serverVersion } from './draft.ts';
import { serviceCaOn, servicesIn } from './installers.ts';

type Reason = (survey: Survey) => readonly Finding[];

export const UNEMBED = `In kubelet.conf, replace client-certificate-data and client-key-data by client-certificate and client-key, both with the path ${KUBELET_CERTIFICATE}. Check that this file exists, and restart the kubelet.`;

export function notAdopted(message: string, action: string, host?: HostId): Finding {
  return finding('adopt.refused', 'error', message, { action, ...(host !== undefined && { host }) });
}

/** Returns a reason after which no other one matters: the cluster is not for keelson, or not in this version. */
export function finalRefusals(survey: Survey): readonly Finding[] {
  const found = [recorded, controlled, unsupported, laidOutOtherwise].map((reason) => reason(survey));
  return found.find((some) => some.length > 0) ?? [];
}

/** Returns why keelson cannot adopt the cluster, whatever its settings are. describe.ts judges those. */
export function adoptionRefusals(survey: Survey): readonly Finding[] {
  const final = finalRefusals(survey);
  if (final.length > 0) return final;
  return [
    unconvertible,
    movedData,
    unseen,
    sameMachineIds,
    copies,
    embeddedCertificates,
    otherArguments,
    otherKubeadm,
    keys,
    members,
  ].flatMap((reason) => reason(survey));
}

/** Returns the installer that has left its marks on the machines; null if there are none. */
export function installerOf(survey: Survey): string | null {
  const seen = seenIn(survey);
  const marked = Object.entries(installerMarks).find(([, path]) => seen.some((one) => one.seen.files.has(path)));
  const hasController =
    survey.api.is === 'known' && survey.api.value.system.some(({ metadata }) => metadata.name === 'machine-controller');
  return marked?.[0] ?? (hasController ? 'KubeOne' : null);
}

/** Whether one of the essential certificates has expired. The Kubernetes API or etcd cannot answer without them. */
export function hasExpiredCertificates(survey: Survey): boolean {
  const needed = /\/(?:apiserver(?:-etcd-client)?\.crt|etcd\/(?:server|peer)\.crt|admin\.conf)$/;
  return seenIn(survey).some(({ seen }) =>
    [...seen.certificates].some(([path, pem]) => needed.test(path) && hasExpired(pem, new Date(survey.at))),
  );
}

const ofControlPlane = (survey: Survey): readonly Seen[] => seenIn(survey).filter(({ role }) => role !== 'worker');

const recorded: Reason = (survey) =>
  seenIn(survey)
    .flatMap(({ id, seen: { record } }) => {
      if (record.is === 'absent') return [];
      const whose = record.is === 'record' ? `the cluster ${record.record.clusterName}` : 'a cluster';
      const action = 'Use that cluster’s cluster.yaml and vault. If the vault is lost, run keelson vault recover.';
      return [notAdopted(`keelson already manages ${id}, as a machine of ${whose}`, action, id)];
    })
    .slice(0, 1);

const controlled: Reason = ({ machines }) =>
  machines
    .filter((machine) => machine.role === 'control-plane' && controllerOf(machine) !== null)
    .slice(0, 1)
    .map((machine) =>
      notAdopted(
        `${controllerOf(machine)} manages ${machine.id}, and would replace the machines that keelson changes`,
        'Keep managing the cluster with that controller. keelson inspect and keelson backup create --host work anyway.',
        machine.id,
      ),
    );

const unsupported: Reason = (survey) =>
  seenIn(survey, 'control-plane')
    .flatMap((machine) => {
      const version = serverVersion(machine);
      if (version === null)
        return [
          notAdopted(
            `the image of the API server on ${machine.id} has no version as its tag`,
            'Name the image by its version in kube-apiserver.yaml.',
            machine.id,
          ),
        ];
      const message = `${machine.id} runs Kubernetes ${version}, and keelson adopts 1.${OLDEST_ADOPTED} to 1.${NEWEST_MINOR}`;
      if (minorOf(version) > NEWEST_MINOR) return [notAdopted(message, 'Use a newer keelson.', machine.id)];
      const action = `Upgrade it to 1.${OLDEST_ADOPTED} with kubeadm, one minor version at a time. Before that, run keelson backup create --host, and let keelson inspect list the settings that kubeadm would drop.`;
      return minorOf(version) < OLDEST_ADOPTED ? [notAdopted(message, action, machine.id)] : [];
    })
    .slice(0, 1);

const laidOutOtherwise: Reason = (survey) =>
  ofControlPlane(survey)
    .flatMap(({ id, seen }) => {
      const way =
        'keelson inspect and keelson backup create --host work anyway. To move, create a new cluster: keelson init --from reads the settings of other installers.';
      const unit = seen.etcd?.unit ?? ETCD_SERVICE;
      if (unit !== ETCD_SERVICE)
        return [notAdopted(`etcd on ${id} runs as ${unit}, and keelson can only convert ${ETCD_SERVICE}`, way, id)];
      if (
        seen.files.get(paths.pkiDirectory)?.is === 'symlink' &&
        seen.files.get(installerPaths.ssl)?.is !== 'directory'
      )
        return [notAdopted(`${paths.pkiDirectory} on ${id} is a link`, 'Move the directory itself to that path.', id)];
      const [client] = (flagValue(flagsOn(seen, 'etcd'), 'advertise-client-urls') ?? 'https').split(',');
      return client?.startsWith('https') ? [] : [notAdopted(`etcd on ${id} serves clients without TLS`, way, id)];
    })
    .slice(0, 1);

const unconvertible: Reason = (survey) =>
  conversionObstacles(survey, hasExpiredCertificates(survey)).map(({ message, action, host }) =>
    notAdopted(message, action, host),
  );

/**
 * Refuses the adoption if etcd's `--data-dir` is mounted from a different path on the machine. The restore guide on kubernetes.io causes this, because it
 * changes only the hostPath of etcd's volume. On the machine, the path in `--data-dir` then still has the old data.
 */
const movedData: Reason = (survey) =>
  ofControlPlane(survey).flatMap(({ id, seen }) => {
    const named = flagValue(flagsOn(seen, 'etcd'), 'data-dir');
    const real = named === undefined ? null : hostPathIn(seen.manifests.get(paths.manifest) ?? '', named);
    if (real === null || posix.relative(named ?? '', real) === '') return [];
    const action = `In ${paths.manifest}, set --data-dir and the volume’s mountPath to ${real}, on one machine at a time. Keep the hostPath: ${named} on the machine may have old data.`;
    return [notAdopted(`etcd on ${id} has its data in ${real}, but its --data-dir is ${named}`, action, id)];
  });

const unseen: Reason = (survey) => [
  ...survey.machines.flatMap(({ id, role, seen }) => {
    if (role === 'worker' || seen.is === 'known') return [];
    const renew = hasExpiredCertificates(survey)
      ? 'run kubeadm certs renew all on the others, restart their static pods, and '
      : '';
    const action = `Bring the machine back, or make its login work. If it is permanently lost, ${renew}remove its Node and its etcd member first.`;
    return [notAdopted(`${id} was not seen: ${seen.because}`, action, id)];
  }),
  ...(survey.api.is === 'unknown' && !hasExpiredCertificates(survey)
    ? [
        notAdopted(
          `no API server answers: ${survey.api.because}`,
          'Repair the control plane first. keelson inspect shows what it can see.',
        ),
      ]
    : []),
];

const sameMachineIds: Reason = (survey) =>
  [...Map.groupBy(listedIn(survey), ({ seen }) => seen.machine.machineId).values()]
    .filter((twins) => twins.length > 1)
    .map((twins) =>
      notAdopted(
        `${twins.map(({ id }) => id).join(' and ')} have the same /etc/machine-id`,
        'On all but one of them, run rm /etc/machine-id && systemd-machine-id-setup, and restart the kubelet.',
        twins[1]?.id,
      ),
    );

/**
 * Returns each static pod that has more than one manifest on the machine, with the paths of those manifests. It is unpredictable which of them the kubelet
 * uses.
 */
export function manifestCopies({ seen }: Seen): readonly [pod: string, files: readonly string[]][] {
  const byPod = Map.groupBy(
    seen.manifests.keys(),
    (path) => textAt(parsedFields(seen.manifests.get(path) ?? ''), ['metadata', 'name']) ?? path,
  );
  return [...byPod].filter(([, files]) => files.length > 1);
}

const copies: Reason = (survey) =>
  listedIn(survey).flatMap((machine) =>
    manifestCopies(machine).map(([pod, files]) =>
      notAdopted(
        `${machine.id} has ${files.length} manifests of ${pod}, and the kubelet may run any of them: ${files.join(', ')}`,
        `Check which one runs, keep it as ${pod}.yaml, and move the others out of ${paths.manifestDirectory}. The pod may restart then.`,
        machine.id,
      ),
    ),
  );

const embeddedCertificates: Reason = (survey) =>
  listedIn(survey)
    .filter(({ role, seen }) => role !== 'etcd' && seen.certificates.has('/etc/kubernetes/kubelet.conf'))
    .map(({ id }) =>
      notAdopted(
        `kubelet.conf on ${id} embeds a certificate that nothing renews, and the kubelet does not start after it has expired`,
        UNEMBED,
        id,
      ),
    );

const otherArguments: Reason = (survey) =>
  seenIn(survey, 'control-plane').flatMap(({ id, seen }) =>
    staticPodComponents.flatMap((component) => {
      const [path, running = []] = [manifestPaths[component], seen.node.componentArguments.get(component)];
      const text = seen.manifests.get(path);
      if (text === undefined) return [notAdopted(`${id} has no ${path}`, 'Put the manifest back.', id)];
      if (running.length === 0 || running.includes(argumentsDigest(text))) return [];
      const action =
        'Somebody has edited the manifest, and the kubelet has not applied it. Run journalctl -u kubelet there to see why, and correct the file.';
      return [notAdopted(`${component} on ${id} runs with other arguments than its manifest has`, action, id)];
    }),
  );

const otherKubeadm: Reason = (survey) =>
  listedIn(survey).flatMap((machine) => {
    const [kubeadm, server] = [machine.seen.tools.get('kubeadm')?.version, serverVersion(machine)];
    if (kubeadm !== undefined && (server === null || minorOf(kubeadm) === minorOf(server))) return [];
    const has = kubeadm === undefined ? 'no kubeadm' : `kubeadm ${kubeadm}, but its API server is ${server}`;
    return [
      notAdopted(
        `${machine.id} has ${has}`,
        'Install the kubeadm of the version that runs there. That restarts nothing.',
        machine.id,
      ),
    ];
  });

const keys: Reason = (survey) => {
  const machines = ofControlPlane(survey);
  const differing = (
    what: string,
    among: readonly Seen[],
    digestOf: (one: Seen) => string | null | undefined,
  ): Finding[] => {
    const other = among.find((one) => digestOf(one) !== digestOf(among[0] ?? one));
    const action = 'Find out which one is right, and give all machines the same file.';
    return other === undefined
      ? []
      : [notAdopted(`${other.id} and ${among[0]?.id} have different ${what}`, action, other.id)];
  };
  const servers = seenIn(survey, 'control-plane');
  const services = servicesIn(survey);
  const [ca] = services.map(serviceCaOn);
  const ofServices = differing('CAs of etcd', services, (one) => one.seen.certificates.get(serviceCaOn(one).path));
  if (ca !== undefined && !services.some((one) => serviceCaOn(one).key !== undefined)) {
    const action = `Put it beside that file on one member, as ${keysBeside(ca.path)[0]} with mode 600. KubeKey 4 keeps it as pki/root.key in its work directory.`;
    ofServices.push(notAdopted(`no machine has the key of etcd’s CA ${ca.path}`, action));
  }
  const authorities = ['ca', 'front-proxy-ca', ...(ca === undefined ? ['etcd/ca'] : [])].flatMap((name) => {
    const [path, among] = [`${paths.pkiDirectory}/${name}`, name === 'etcd/ca' ? machines : servers];
    const action = `keelson signs certificates itself, so it cannot adopt a cluster with an external CA. If you have the key, put it there on one machine.`;
    return [
      ...differing(`CAs in ${path}.crt`, among, ({ seen }) =>
        publicKeySha256(seen.certificates.get(`${path}.crt`) ?? ''),
      ),
      ...(among.some(({ seen }) => seen.files.has(`${path}.key`))
        ? []
        : [notAdopted(`no machine has ${path}.key`, action)]),
    ];
  });
  const encryption = differing('encryption configurations', servers, ({ seen }) => {
    const file = seen.files.get(encryptionFileOn(seen) ?? '');
    return file?.is === 'file' ? file.sha256 : undefined;
  });
  return [...authorities, ...ofServices, ...encryption];
};

const members: Reason = (survey) => {
  const running = ofControlPlane(survey).filter(({ seen }) => flagsOn(seen, 'etcd').length > 0);
  const ids = new Set(running.map(({ seen }) => seen.etcdClusterId));
  if (ids.size !== 1 || ids.has(null)) {
    const says =
      running.map(({ id, seen }) => `${id} has ${seen.etcdClusterId ?? 'no data'}`).join(', ') || 'none was found';
    return [
      notAdopted(
        `the etcd members do not have the data of one cluster: ${says}`,
        'Repair etcd first, and change no data directory without a copy.',
      ),
    ];
  }
  if (new Set(running.map(({ role }) => role)).size > 1)
    return [
      notAdopted(
        'some etcd members run on control planes, and others on their own machines',
        'Remove the members of one kind with etcdctl member remove.',
      ),
    ];
  const listed = survey.members.find((member) => member.members.length > 0)?.members ?? [];
  const led = survey.members.filter(({ status }) => status.is === 'ok' && status.value.leaderId !== null);
  if (led.length < quorumOf(listed.length || running.length) && !hasExpiredCertificates(survey))
    return [
      notAdopted(
        `etcd has no quorum: ${led.length} of ${listed.length || running.length} members work`,
        'Bring the members back first.',
      ),
    ];
  return listed.flatMap(({ id, name, isLearner, peerUrls }) => {
    const remove = `If it is permanently lost, remove it with etcdctl member remove ${id}.`;
    const [peer] = parseHostPorts(peerUrls[0]);
    const machine = running.find(({ seen }) => flagValue(flagsOn(seen, 'etcd'), 'name') === name);
    if (isLearner)
      return [
        notAdopted(
          `the etcd member ${name || id} is a learner`,
          `Promote it with etcdctl member promote ${id}. ${remove}`,
        ),
      ];
    // A machine that has not answered has its own refusal.
    if (survey.machines.some((one) => one.address === peer?.address && one.seen.is === 'unknown')) return [];
    if (machine === undefined)
      return [
        notAdopted(
          `the etcd member ${name || id} runs on none of the machines that were seen`,
          `Bring it back. ${remove}`,
        ),
      ];
    const [advertised] = parseHostPorts(flagValue(flagsOn(machine.seen, 'etcd'), 'initial-advertise-peer-urls'));
    // If only the member list has the loopback address, the first apply corrects it.
    if (!isLoopback(peer?.address ?? '') || (listed.length === 1 && advertised?.address === machine.address)) return [];
    const action = `No other member could join it. Give it the machine’s address, in its certificates and manifest, and with etcdctl member update ${id}.`;
    return [notAdopted(`the etcd member ${name} has the peer URL ${peerUrls[0]}`, action, machine.id)];
  });
};
