import type { CodeEntry } from './entry.ts';

export const machineCodes = {
  // --- ssh and machines
  'host.unreachable': {
    exit: 1,
    when: 'A machine does not answer, or closes the SSH connection before the login.',
    action: 'Check that the machine is up, and that ssh on this computer can connect to it.',
  },
  'host.unknown': {
    exit: 1,
    when: 'A command, such as keelson reset or keelson hosts trust, was given the name of a machine that keelson does not know.',
    action: 'Correct the name, or add the address of the machine: NAME=ADDRESS.',
  },
  'host.auth': {
    exit: 1,
    when: 'A machine refuses the SSH login.',
    action: 'Check that ssh uses the right key or agent, and that the user exists on the machine.',
  },
  'host.key-unknown': {
    exit: 1,
    when: 'keelson does not know the SSH host key of a machine yet.',
    action: 'Run keelson hosts trust. Compare the fingerprint that it shows with the one on the machine’s console.',
  },
  'host.key-changed': {
    exit: 5,
    when: 'The SSH host key of a machine differs from the key that keelson has recorded.',
    action:
      'Find out why before you do anything else: the address may lead to another machine, or to an attacker. If you have replaced the machine, run keelson hosts trust --replace NAME.',
  },
  'host.sudo': {
    exit: 1,
    when: 'The SSH user cannot become root with sudo.',
    action: 'Give the user sudo rights, or enter the right password.',
  },
  'host.ssh-client': {
    exit: 1,
    when: 'The computer that runs keelson has no OpenSSH client, or one older than 8.0.',
    action: 'Install the OpenSSH client (Debian: openssh-client).',
  },
  'host.no-folder': {
    exit: 1,
    when: 'The computer that runs keelson has no writable directory for the sockets of SSH connections.',
    action: 'Make /tmp writable, or set TMPDIR to a writable directory with a short path.',
  },
  'host.shell': {
    exit: 1,
    when: 'The login shell on a machine does not run commands, for example because a start-up file exits or waits for input, because the user’s password has expired, or because the machine is very slow.',
    action:
      'Run ssh HOST true by hand. If that fails, correct the start-up files of the shell. If it is only slow, raise spec.timeouts.connect; without a cluster.yaml, raise ConnectTimeout in your ssh_config.',
  },
  'host.timeout': {
    exit: 1,
    when: 'A machine did not respond in time. Either a command ran too long, or an earlier command of keelson kept the machine busy. keelson tries to stop a command that runs too long; the message says if that failed.',
    action:
      'Check the load and the disks of the machine, then run keelson again. If the machine is always this slow, raise spec.timeouts.connect.',
  },
  'host.command-late': {
    exit: 1,
    when: 'A long command on a machine, such as an installation, did not finish in time, and keelson stopped it.',
    action:
      'Read the last output of the command (-v shows it), and check the disks and the network of the machine. Then run keelson again.',
  },
  'host.output-limit': {
    exit: 1,
    when: 'A command on a machine printed more than keelson accepts, and keelson stopped it.',
    action: 'Run the command on the machine by hand, and look at what it prints.',
  },
  'host.command-failed': {
    exit: 1,
    when: 'A command on a machine failed.',
    action:
      'Correct the file, the package or the resource that the command names; -v shows all its output. Then run keelson again.',
  },
  'host.file-refused': {
    exit: 5,
    when: 'keelson refuses to write a file on a machine, because the path is unsafe. The file is a symbolic link, or a directory or link above it is not owned by root, or is writable by everybody. A link to a directory works if root owns the link and its target.',
    action:
      'Look at the path that the message names, and correct or remove it by hand. Then run the same command again.',
  },
  'host.disk-full': {
    exit: 1,
    when: 'A file system on a machine has no space for a file.',
    action: 'Free space on the file system that the message names, then run the same command again.',
  },
  'host.read-only': {
    exit: 1,
    when: 'A file system that keelson must write to on a machine is mounted read-only. The kernel does that after errors of a disk.',
    action: 'Read dmesg on the machine, repair the disk, and mount it writable. Then run the same command again.',
  },

  // --- lock and fence
  'lock.held': {
    exit: 4,
    when: 'Another run of keelson has locked the cluster.',
    action:
      'Wait until that run has ended. If that run has died, run keelson unlock RUN-ID; keelson lock shows the ID.',
  },
  'lock.lost': {
    exit: 4,
    when: 'This run has lost the lock on the cluster, because another run took the lock or somebody ran keelson unlock. This run can no longer change anything.',
    action:
      'Talk to the person who took or released the lock: the message or keelson lock shows who. Then run keelson plan again.',
  },
  'lock.no-majority': {
    exit: 1,
    when: 'To lock the cluster, keelson must reach a majority of the machines that run a control plane or etcd. Too few of them are reachable.',
    action:
      'Make these machines reachable again, then run the same command again. For keelson restore, name each machine that is permanently lost with --destroyed.',
  },
  'lock.unknown-id': {
    exit: 1,
    when: 'The run ID that was given to keelson unlock does not match the run that holds the lock.',
    action: 'Run keelson lock: it shows the right ID.',
  },
  'lock.host-unreachable': {
    exit: 1,
    when: 'keelson unlock cannot reach a machine. The run that holds the lock could still change this machine.',
    action: 'Bring the machine back, then run the same command again. Or leave the machine out with --except HOST.',
  },

  // --- steps of a run
  'step.not-settled': {
    exit: 1,
    when: 'keelson carried out a step of the plan, but the expected result did not appear in time.',
    action: 'Run keelson status, which quotes the reason and names the repair. Then run the same command again.',
  },
  'service.ends': {
    exit: 1,
    when: 'containerd, haproxy, keepalived or a metrics socket does not stay up after a restart, or fails to reload. If it ran before, keelson restores its previous files.',
    action:
      'If the service refuses a setting, correct it in cluster.yaml or in the file that the message names. Then run the same command again.',
  },
  'step.host-lost': {
    exit: 1,
    when: 'A machine became unreachable during a step, and did not return within spec.timeouts.hostReturn.',
    action: 'Bring the machine back, then run the same command again: keelson checks the machine and continues.',
  },
  'step.riskier': {
    exit: 5,
    when: 'The state of the cluster has changed since the plan was made, and a step is now riskier than the plan showed. keelson did not carry out this step.',
    action: 'Run keelson plan and read the new plan, then run keelson apply.',
  },

  // --- certificates
  'pki.certificate-unreadable': {
    exit: 1,
    when: 'A file that should contain a certificate has none, or a damaged one.',
    action: 'Look at the file with openssl x509 -in FILE -noout -text, and replace it.',
  },
  'pki.key-unreadable': {
    exit: 1,
    when: 'A file that should contain a private key has none, or the key is encrypted or damaged.',
    action: 'Use a private key in PEM format without a passphrase.',
  },
  'pki.ca-unusable': {
    exit: 5,
    when: 'A CA, usually one of your own from spec.pki, cannot issue certificates that etcd or Kubernetes accepts. The message gives the reason. For example, the certificate is not a CA certificate, has expired, does not match the private key, has an incomplete chain, has a second purpose, or has name constraints that exclude a SAN.',
    action:
      'Name the right certificate and key in spec.pki: ca for etcd, kubernetesCa or frontProxyCa. Or remove that field: keelson then creates a CA.',
  },
  'pki.just-issued': {
    exit: 0,
    when: 'This is a warning of keelson certificates renew: it skips certificates that were issued in the last hour, so that an interrupted run continues where it stopped.',
    action: 'To renew them once more, run the command again in an hour.',
  },
  'pki.request-invalid': {
    exit: 1,
    when: 'keelson cannot issue a certificate, because a name, an address or a validity period from cluster.yaml is not valid in an X.509 certificate.',
    action: 'Correct the names, addresses and validity periods in cluster.yaml.',
  },
} as const satisfies Record<string, CodeEntry>;
