import { FILES_VOLUME } from '../../config/fields/component-files.ts';
import { OWN_LOGIN } from '../../config/rules/access.ts';
import { ADMISSION } from '../../state/control-plane/admission-file.ts';
import { administrators } from './administrators.ts';
import { podSecurity } from './pod-security.ts';
import type { DemandCheck } from './types.ts';

const ADD_ACCESS =
  'access: { login: { issuer: "https://login.example.com", client: kubernetes }, admins: ["group:platform"] }';

export const peopleDemands: readonly DemandCheck[] = [
  {
    id: 'people.authentication',
    part: 'people',
    demand: 'a way for many people to log in',
    fault: 'no way for many people to log in',
    judge: ({ config }) => {
      const { access, controlPlane } = config.spec;
      if (access?.login !== undefined) return { is: 'met', found: `they log in at ${access.login.issuer}` };
      const own = controlPlane?.apiServer.extraArgs.find(({ name, omit }) => omit !== true && OWN_LOGIN.test(name));
      if (own !== undefined) return { is: 'met', found: `by ${own.name} of the API servers` };
      return { is: 'missing', found: 'everybody needs a certificate from you', next: ADD_ACCESS };
    },
  },
  {
    id: 'people.authorization',
    part: 'people',
    demand: 'different permissions for different people',
    fault: 'all users are administrators',
    judge: ({ config }) =>
      config.spec.access === undefined && config.spec.namespaces === undefined
        ? {
            is: 'missing',
            found: 'every kubeconfig that keelson writes is an administrator’s',
            next: 'namespaces: [{ name: shop, editors: [ci-shop], podSecurity: baseline }]',
          }
        : { is: 'met', found: 'cluster.yaml defines the role bindings' },
  },
  {
    id: 'people.admission',
    part: 'people',
    demand: 'admission rules for what may be created',
    fault: 'no admission rules for what may be created',
    judge: ({ config: { spec } }) => {
      const file = spec.controlPlane?.apiServer.extraArgs.find(({ name }) => name === ADMISSION)?.value;
      if (file !== undefined) return { is: 'met', found: `the API servers read ${file}` };
      return {
        is: 'yours',
        found: 'the API servers run their admission controllers with the default settings',
        next: `controlPlane: { files: { admission.yaml: ./admission.yaml }, apiServer: { extraArgs: [{ name: ${ADMISSION}, value: ${FILES_VOLUME.mountPath}/admission.yaml }] } }`,
      };
    },
  },
  {
    id: 'people.pod-security',
    part: 'people',
    demand: 'Pod Security where editors create pods',
    fault: 'no Pod Security where editors create pods',
    judge: podSecurity,
  },
  {
    id: 'people.administrators',
    part: 'people',
    demand: 'few administrators, all of them known',
    fault: 'further administrators',
    judge: administrators,
  },
];
