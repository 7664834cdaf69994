import type { CodeEntry } from './entry.ts';

export const softwareCodes = {
  // --- software
  'software.images-removed': {
    exit: 1,
    when: 'The kubelet has removed images that keelson had just imported. It removes unused images when the disk is more than 85 % full.',
    action:
      'Free disk space on that machine, until more than 15 % is free (df -h /var/lib/containerd). Then run the same command again.',
  },
  'software.bundle': {
    exit: 1,
    when: 'The software bundle (the directory with binaries and images for an offline installation) cannot be read, is damaged, or is for another version or architecture.',
    action: 'Correct spec.software.bundle, or copy the bundle again, or create a new one with keelson bundle create.',
  },
  'software.foreign': {
    exit: 5,
    when: 'keelson would install programs from the software bundle, but a machine already has its own copies, for example of containerd. keelson never overwrites programs that it has not installed.',
    action:
      'To keep these programs, set spec.software.source to preinstalled. If nobody needs them, remove what the message names, then run the same command again.',
  },
  'software.repository': {
    exit: 1,
    when: 'keelson cannot get the signing key of the package repository.',
    action: 'Save the key to a file, and set spec.software.repository.signingKey to the path of that file.',
  },
  'software.source-twice': {
    exit: 1,
    when: 'The apt sources of a machine already list the package repository that keelson adds, but with a different signing key. apt refuses two keys for one repository, so keelson has removed the entry that it had added.',
    action:
      'Remove the other entry, for example /etc/apt/sources.list.d/kubernetes.list, then run the same command again.',
  },

  'software.repository-failed': {
    exit: 1,
    when: 'apt or dnf on a machine cannot download package lists or packages from a repository that keelson needs. The message names the repository and the cause, for example a refused connection or an unknown signing key.',
    action:
      'Make the repository reachable from the machine, or correct its URL, key or proxy. Then run the same command again.',
  },
  'login.missing': {
    exit: 5,
    when: 'cluster.yaml names an account for an image registry or a proxy, but the vault has no password for the account.',
    action: 'Run keelson login, and enter the password.',
  },
  'registry.unheard': {
    exit: 5,
    when: 'cluster.yaml configures mirrors, accounts or CAs for image registries. containerd on a machine would ignore these settings, because it does not read the directory /etc/containerd/certs.d, where keelson writes them.',
    action:
      'In /etc/containerd/config.toml, set config_path = "/etc/containerd/certs.d" in the registry section, without a second directory, and remove the mirrors there. Then restart containerd.',
  },
  'software.held': {
    exit: 0,
    when: 'The package of containerd is on hold, so the updates of the distribution do not change it. Older versions of keelson set this hold.',
    action:
      'To get security updates, run apt-mark unhold containerd on these machines. Containers keep running during an update.',
  },
  'software.no-package': {
    exit: 1,
    when: 'The package repositories of a machine are reachable, but a package that keelson needs is missing there, or is not available in the required version.',
    action:
      'For kubelet or kubeadm, set spec.software.repository.url to a repository that has the package, or choose another spec.kubernetesVersion. For other packages, keelson check prints the command that adds their repository.',
  },
  'software.locked': {
    exit: 1,
    when: 'Another program on a machine, such as its automatic updates, has kept apt or dnf locked for five minutes.',
    action: 'Wait until that program has ended, then run the same command again.',
  },

  // --- making a bundle
  'bundle.source': {
    exit: 1,
    when: 'keelson bundle create cannot download a release file, a checksum or an image: the server cannot be reached, refuses the request or does not have the file. keelson has already retried errors that may be temporary.',
    action:
      'Make the server reachable, then run the same command again: it keeps finished downloads. Behind a proxy, set HTTPS_PROXY. For a server with a certificate of your own CA, set NODE_EXTRA_CA_CERTS. To download from a mirror, use --mirror.',
  },
  'bundle.checksum': {
    exit: 1,
    when: 'The SHA-256 of a downloaded file differs from the published checksum, or keelson found no published checksum. keelson does not use the file.',
    action:
      'Run the same command again. If the error returns, check your proxy or mirror: it may serve altered files, or lack some files.',
  },
  'bundle.image': {
    exit: 1,
    when: 'keelson bundle create cannot use a container image: the registry offers it only in an unsupported format, or only for another architecture.',
    action: 'Check --arch, and the mirror that the image comes from.',
  },
  'bundle.busy': {
    exit: 4,
    when: 'Another keelson bundle create is using the same directory.',
    action: 'Wait until that command has ended, or choose another directory with --out.',
  },
  'bundle.kubeadm': {
    exit: 1,
    when: 'keelson bundle create runs kubeadm on this computer to list the images that Kubernetes needs. kubeadm could not be run, or gave no list.',
    action:
      'Choose a directory with --out where programs may run. A file system that is mounted with noexec does not allow this.',
  },
  'bundle.unwritten': {
    exit: 1,
    when: 'keelson bundle create cannot write the files of the bundle to the output directory.',
    action:
      'Make the directory writable, or choose another directory with --out. The disk needs space for twice the size of the bundle.',
  },
} as const satisfies Record<string, CodeEntry>;
