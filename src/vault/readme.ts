/** Returns the text of README.txt in every vault, for a person who finds the directory and does not know its purpose. */
export function vaultReadme(cluster: string): string {
  return `keelson vault, version 1, of the cluster "${cluster}"
${'='.repeat(41 + cluster.length)}

This folder has the cluster's keys and keelson's records. The control planes and etcd's machines keep them too, so keelson
fetches lost or old files again. Only an etcd on Kubernetes has no other copy. Back up the age identity that opens the folder,
but not beside a copy of it: both together are as good as root on every machine of the cluster.

version             The newest version of all these files, sealed, as the machines keep it. "Lost" below means: lost with it.
set-aside-*/        Files that a newer or a chosen version has displaced. They may hold keys.
cluster.age         Sealed. The cluster's unique id, etcd's initial cluster token, how far the cluster has come, and all rotations and thefts.
                    Lost: keelson refuses to touch the machines, because it cannot know the cluster as its own, and it
                    never founds a cluster over data that is there. Restore it from a backup, or run
                    "keelson vault recover", which makes a new vault from what the machines have.
etcd-ca.crt         The certificate of etcd's CA, which is on every etcd machine, too.
etcd-ca.key.age     Sealed. The CA's private key, and by default its only copy.
                    Lost: the running cluster goes on, but no certificate can be renewed and no member replaced, until
                    every machine has been given a new CA.
rotation.age        Sealed, only while etcd's CA is being replaced: both CAs with their keys, and how far this has come.
                    Lost: keelson refuses the vault.
                    If etcd-ca.key.age is absent, this file has the only key: take it from a copy, or run "keelson vault recover".
kubernetes-ca.*, front-proxy-ca.*, service-account.*
                    Of a whole Kubernetes cluster: what its control planes share. Certificates and public keys in clear,
                    private keys sealed. Every control plane has them, too: "keelson vault recover" takes them from there.
key-rotation.age    Sealed, only while some of these keys are being replaced: both pairs of each, and how far this has come.
                    Lost: take it from a copy, or run "keelson vault recover", which keeps the keys that sign.
encryption.age      Sealed, with spec.encryption: the keys with which API servers encrypt objects in etcd, and all retired ones.
                    Lost: "keelson vault recover" takes the present keys from the control planes. Each backup has its own.
backup-access.age   Sealed. Keys and credentials for the targets of backups, and passwords for registries and the proxy.
                    Lost: "keelson backup access" and "keelson login" ask for them again.
removals.age        Sealed. Who was removed from vault.recipients or access.admins, and which keys were in use then.
                    Lost: keelson no longer reminds you to replace those keys.
recipients.txt      Whose identities can open the sealed files.
changed-by.txt      The version of the keelson that last changed the cluster. An older one refuses to change it.
                    Lost: an older keelson is not stopped, until the next change writes the file again.
inventory.json      In clear, without secrets: what was applied last. Lost: the next apply writes it again.
applied.age         Sealed. The configuration of the last apply. Lost: the next plan does not list the changed fields.
applies.age         Sealed. Who changed which fields, and when. Lost: an old cluster.yaml can undo the earlier changes.
applied-here        The newest of these changes that this folder has applied. Do not copy it to others.
                    Lost: a rollback may need --revert.
joining.json        In clear, without secrets, only while an apply is to be finished: the machines that it has begun to add.
                    Lost: a machine that is taken out of cluster.yaml meanwhile keeps its files and keys.
told.json           In clear, without secrets, only while an apply is to be finished: what nodes were told since.
                    Lost: settings that were taken out of cluster.yaml meanwhile stay on the nodes.
rehearsal.json      In clear, without secrets: a failed rehearsal of "keelson prepare". Lost: apply no longer knows of the failure.
drill.json          In clear, without secrets: the result of the last "keelson backup drill". Lost: the next drill writes it again.
runs/               Journals of all runs, in clear, without secrets. Lost: the history, nothing else.
plans/              Saved plans, in clear, without secrets. Lost: a plan must be made again.
before-recovery-*/  The files of this folder before "keelson vault recover" has written new ones.
retired-*/          The records of a cluster that was reset. They can be deleted when it will never be asked about again.
released-*/         The records of a cluster that was handed back to kubeadm. Keep them: its older backups need these keys.

The identity is by default ~/.config/keelson/identity.txt. Lost, with no other recipient's at hand: the sealed files cannot
be opened by anyone, and "keelson vault recover" makes new ones. Give colleagues access with vault.recipients in cluster.yaml; taking a
recipient out there does not take back what their copies of this folder already show. For an etcd on Kubernetes, whose file
has no such field, give them the identity.

By hand, should keelson not be there:   age -d -i ~/.config/keelson/identity.txt etcd-ca.key.age > ca.key
`;
}
