import { loginArguments, loginNeeded, namespaceNames, serviceAccountNames } from './access.ts';
import { addons } from './addons.ts';
import { oneAddressFamily } from './address-family.ts';
import { bindAddress, hostArguments, metricsUrls, nodeSubnetArguments } from './argument-places.ts';
import { backupPlaces, backupTargets } from './backup.ts';
import { charts, cniChart } from './charts.ts';
import { cniManifests, flannelPolicies, noPodSubnet, withoutKubeProxy } from './cni.ts';
import { componentArguments } from './component-arguments.ts';
import { auditArguments, listedFiles, ownVolumes } from './component-files.ts';
import { controlPlaneEndpoint, endpointLeadsSomewhere } from './control-plane-endpoint.ts';
import { dualStack } from './dual-stack.ts';
import { duplicateAddresses, duplicateLogins } from './duplicate-addresses.ts';
import { duplicateArguments } from './duplicate-arguments.ts';
import { duplicateNames } from './duplicate-names.ts';
import { duplicateVolumes } from './duplicate-volumes.ts';
import { electionTimeout } from './election-timeout.ts';
import { encryptionArguments } from './encryption.ts';
import { evenMembers } from './even-members.ts';
import { leafValidity } from './leaf-validity.ts';
import { loadBalancer, loadBalancerPort, localBalancer, virtualIp } from './load-balancer.ts';
import { metricsAddresses, metricsReaders } from './monitoring.ts';
import { mountedFiles } from './mounted-files.ts';
import { networkFamily, networkSize } from './networks.ts';
import { newerFields } from './newer-fields.ts';
import { noMembers } from './no-members.ts';
import { duplicateTaints, knownGroups, nodeFields, nodeLabels } from './node-fields.ts';
import { controlPlanePortConflict, portConflict } from './port-conflict.ts';
import { registries } from './registries.ts';
import { roleCombination } from './role-combination.ts';
import { softwareSource } from './software-source.ts';
import { tooManyMembers } from './too-many-members.ts';
import { stackedEtcd, topology } from './topology.ts';
import { trialVersion } from './trial.ts';
import type { ConfigRule } from './types.ts';

export const rules: readonly ConfigRule[] = [
  softwareSource,
  trialVersion,
  portConflict,
  controlPlanePortConflict,
  duplicateArguments,
  newerFields,
  componentArguments,
  hostArguments,
  bindAddress,
  metricsUrls,
  nodeSubnetArguments,
  duplicateVolumes,
  mountedFiles,
  listedFiles,
  ownVolumes,
  auditArguments,
  electionTimeout,
  leafValidity,
  noMembers,
  evenMembers,
  tooManyMembers,
  duplicateNames,
  duplicateAddresses,
  duplicateLogins,
  oneAddressFamily,
  roleCombination,
  topology,
  stackedEtcd,
  controlPlaneEndpoint,
  endpointLeadsSomewhere,
  loadBalancer,
  loadBalancerPort,
  localBalancer,
  virtualIp,
  networkFamily,
  dualStack,
  networkSize,
  cniManifests,
  cniChart,
  noPodSubnet,
  flannelPolicies,
  charts,
  withoutKubeProxy,
  backupTargets,
  backupPlaces,
  registries,
  nodeFields,
  knownGroups,
  nodeLabels,
  duplicateTaints,
  encryptionArguments,
  metricsAddresses,
  metricsReaders,
  addons,
  loginNeeded,
  loginArguments,
  namespaceNames,
  serviceAccountNames,
];
